#!/usr/bin/env bash
# Traefik 3 finds the containers of other Compose projects by its provider `docker`, wherever they run.
# shellcheck disable=SC2016 # the rules have backquotes
set -eu
cd "$(dirname "$0")"
. ../e2e/lib_local.sh
. ./lib_clients.sh

need_version traefik 3 version
local_up 3
cluster_join 3
expect_exit 0 docker import -c 'EXPOSE 80' "$WORK/image.tar" site:1
expect_exit 0 docker network create -d overlay proxy
export ON=1
deploy() { # STACK <SERVICES
    { echo 'x-shoal: {survive: true}'; echo 'networks: {default: {name: proxy, external: true}}'; echo services:; cat; } >"$WORK/$1.yaml"
    expect_exit 0 shoal 1 stack deploy -c "$WORK/$1.yaml" "$1"
}
BOX='image: "site:1", restart: always, stop_signal: KILL'
QUICK='deploy: {update_config: {monitor: 100ms}}'
site() { echo "command: [sh, -c, 'echo $1 >/tmp/index.html; exec httpd -f -p ${2:-80} -h /tmp']"; } # TEXT [PORT]
cp "$(type -P traefik)" "$WORK/root/bin/"
tar -cf "$WORK/traefik.tar" -C "$WORK/root" .
expect_exit 0 docker import "$WORK/traefik.tar" traefik:3
deploy edge <<END
  proxy:
    {image: "traefik:3", restart: always, $QUICK, ports: ["8080:80"], volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro"],
     command: [traefik, --global.checkNewVersion=false, --global.sendAnonymousUsage=false, --entryPoints.web.address=:80,
               --providers.docker.exposedByDefault=false, '--providers.docker.defaultRule=Host(\`{{ .ContainerName }}.test\`)']}
END
deploy wiki <<END
  app: {$BOX, $QUICK, $(site wiki), container_name: wiki, labels: {traefik.enable: "true"}}
END
deploy media <<END
  vpn: {$BOX, $QUICK, command: [sleep, 1d]}
  fetch:
    {$BOX, $(site fetch 9091), network_mode: "service:vpn",
     labels: {traefik.enable: "true", traefik.http.routers.fetch.rule: 'Host(\`fetch.test\`)', traefik.http.services.fetch.loadbalancer.server.port: "9091"}}
END
get() { host client curl -s -m 2 -H "Host: $1.test" "${@:2}" "http://$(address "$ON"):8080/"; } # NAME [OPTION..]
all_answer() { [ "$(get wiki) $(get fetch)" = 'wiki fetch' ]; }
expect_all_answer() { within 90 all_answer || fail "not all sites answer: $(shoal "$ON" service logs edge_proxy 2>&1)"; }

say "-- it routes by labels, by container_name, and behind another container's network"
expect_all_answer

say "-- it follows a failover, and a removal"
lost=$(rows 1 wiki_app | sed 's/.* h//')
ON=$((lost % 3 + 1))
host_kill "$lost"
expect_within 90 running_off "$ON" wiki_app 1 "$lost"
expect_all_answer
expect_exit 0 shoal "$ON" stack rm media
expect_match_within 60 '^404$' get fetch -o /dev/null -w '%{http_code}'
