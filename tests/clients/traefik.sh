#!/usr/bin/env bash
# Traefik 3, as a service on a worker, finds other services by its swarm provider and routes to their tasks.
set -eu
cd "$(dirname "$0")"
. ../e2e/lib_local.sh
. ./lib_clients.sh

need_version traefik 3 version
local_up 4
cluster_join 3
expect_exit 0 docker network create -d overlay edge
create() { expect_exit 0 docker service create -d --no-resolve-image --network edge --constraint node.role==worker --stop-signal KILL --name "$@"; }
get() { host client curl -s -m 5 -H "Host: $1" "${@:2}" "http://$(address 4):8080/"; } # NAME [OPTION..]
tasks_answer() { [ "$(for _ in 1 2 3 4 5 6; do get shop.test; done | grep '^shop ' | sort -u | wc -l)" = "$1" ]; }
has_no_route() { [ "$(get "$1" -o /dev/null -w '%{http_code}')" = 404 ]; }

create shop --replicas 2 -l traefik.enable=true -l 'traefik.http.routers.shop.rule=Host(`shop.test`)' \
    -l traefik.http.services.shop.loadbalancer.server.port=80 web:1 sh -c "$(web_server shop)"
create proxy -p 8080:80 --mount "type=bind,ro,src=$(realpath "$(type -P traefik)"),dst=/bin/traefik" \
    --container-label shoal.api-access=discover web:1 traefik \
    --global.checkNewVersion=false --global.sendAnonymousUsage=false --entryPoints.web.address=:80 \
    --providers.swarm.exposedByDefault=false --providers.swarm.refreshSeconds=1

say "-- it routes to every task, and only for the service's name"
within 90 tasks_answer 2 || fail "not two tasks behind Traefik: $(docker service logs proxy 2>&1)"
expect_exit 0 has_no_route other.test

say "-- it follows a scale after a restart of its node's daemon"
proxy=$(rows 1 proxy)
daemon_restart 4 TERM
expect_exit 0 docker service scale -d shop=3
expect_within 60 tasks_answer 3

say "-- it follows a removal after the leader is lost"
lost=$(leader 1)
export ON=$((lost % 3 + 1))
host_kill "$lost"
has_new_leader() { leader "$ON" | grep -qvx "$lost"; }
expect_within 60 has_new_leader
expect_exit 0 docker service rm shop
expect_within 60 has_no_route shop.test
expect_match_within 60 "^$proxy\$" rows "$ON" proxy
