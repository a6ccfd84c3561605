#!/usr/bin/env bash
# Traefik 3, as a service, finds other services by its swarm provider and routes to their tasks.
set -eu
cd "$(dirname "$0")"
. ../e2e/lib_local.sh
. ./lib_clients.sh

need_version traefik 3 version
local_up 1
cluster_join 1
expect_exit 0 docker network create -d overlay edge
create() { expect_exit 0 docker service create -d --no-resolve-image --network edge --stop-signal KILL --name "$@"; }
get() { host client curl -s -m 5 -H "Host: $1" "${@:2}" "http://$(address 1):8080/"; } # NAME [OPTION..]
tasks_answer() { [ "$(for _ in 1 2 3 4 5 6; do get shop.test; done | grep '^shop ' | sort -u | wc -l)" = "$1" ]; }
has_no_route() { [ "$(get "$1" -o /dev/null -w '%{http_code}')" = 404 ]; }

create shop --replicas 2 -l traefik.enable=true -l 'traefik.http.routers.shop.rule=Host(`shop.test`)' \
    -l traefik.http.services.shop.loadbalancer.server.port=80 web:1 sh -c "$(web_server shop)"
create proxy -p 8080:80 --mount "type=bind,ro,src=$(realpath "$(type -P traefik)"),dst=/bin/traefik" \
    --mount "type=bind,src=$WORK/1/run/shoal.sock,dst=/shoal.sock" web:1 traefik \
    --global.checkNewVersion=false --global.sendAnonymousUsage=false --entryPoints.web.address=:80 \
    --providers.swarm.endpoint=unix:///shoal.sock --providers.swarm.exposedByDefault=false \
    --providers.swarm.refreshSeconds=1

say "-- it routes to every task, and only for the service's name"
within 90 tasks_answer 2 || fail "not two tasks behind Traefik: $(docker service logs proxy 2>&1)"
expect_exit 0 has_no_route other.test

say "-- it follows a scale and a removal"
expect_exit 0 docker service scale -d shop=3
expect_within 30 tasks_answer 3
expect_exit 0 docker service rm shop
expect_within 30 has_no_route shop.test
