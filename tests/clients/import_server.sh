#!/usr/bin/env bash
# A server under a real dockerd moves in with one command: Traefik, and four projects behind it. One has PostgreSQL, two
# share a folder, and one is behind another container's network. Then each machine is lost in turn.
# shellcheck disable=SC2016 # the rules have backquotes, and the containers expand
set -eu
cd "$(dirname "$0")"
. ../e2e/lib_cluster.sh
. ../e2e/lib_volume.sh
. ./lib_clients.sh
needs_mirrors
need iptables runc "$PG/postgres"
need_version traefik 3 version
docker-compose --help | grep -qw watch || skip "docker-compose is too old: it has no watch"
. ../e2e/lib_overlay_firewalls.sh
packages_fetch docker.io containerd

HOSTS=3
echo "$GUARD $CLUSTER $HOSTS" >"$WORK/owner"
switch_up
wire client 10.99.0.100
make_postgres_image
for i in 1 2 3; do
    wire $i "$(address $i)"
    disk "$WORK/$i/state" 6G ext4
    host_start $i
done
packages_install 1 docker.io containerd
service_start 1 dockerd /usr/sbin/dockerd --data-root "$WORK/1/docker" --exec-root /run/docker --pidfile /run/docker.pid \
    --host unix:///run/docker.sock --storage-driver vfs --cgroup-parent "/$GROUP/docker"
DAEMON_OPTIONS+=(--disk-min-free 10m)
for i in 1 2 3; do daemon_start $i; done
cluster_join
COMPOSE=$(type -P docker-compose) DOCKER=$(type -P docker)
on_h1() { on_machine 1 env -u DOCKER_HOST -C "$WORK/server" HOME="$WORK" DOCKER_API_VERSION=1.41 "$@"; }
import() { on_h1 "$SHOAL" --socket "$WORK/1/run/shoal.sock" stack import "$@"; }

mkdir -p "$WORK/server/"{edge,notes,fetcher,player,tunnel,downloads/films}
expect_within 90 on_h1 "$DOCKER" version
on_h1 "$DOCKER" import -c 'EXPOSE 80' "$WORK/image.tar" web:1 >/dev/null
cp -a "$WORK/root" "$WORK/pg"
cp -rL --parents -t "$WORK/pg" "$PG"/{postgres,initdb,psql} "${PG%/bin}"/lib/{plpgsql,dict_snowball}.so /usr/share/{postgresql,zoneinfo}
ldd "$PG"/{postgres,initdb,psql} | grep -o '/[^ ]*\.so[^ ]*' | sort -u | xargs cp -L --parents -t "$WORK/pg"
tar -cf "$WORK/pg.tar" -C "$WORK/pg" .
on_h1 "$DOCKER" import -c 'EXPOSE 80' "$WORK/pg.tar" postgres:1 >/dev/null
cp "$(type -P traefik)" "$WORK/root/bin/"
tar -cf "$WORK/traefik.tar" -C "$WORK/root" .
on_h1 "$DOCKER" import "$WORK/traefik.tar" traefik:3 >/dev/null
expect_exit 0 on_h1 "$DOCKER" network create proxy

project() { # NAME <SERVICES
    { echo 'x-shoal: {survive: true}'; echo 'networks: {default: {name: proxy, external: true}}'; echo services:; cat; } >"$WORK/server/$1/compose.yaml"
    expect_exit 0 on_h1 "$COMPOSE" -f "$1/compose.yaml" up -d
}
BOX='restart: always, stop_signal: KILL, deploy: {update_config: {monitor: 100ms}}'
site() { # NAME FOLDER [MORE LABELS]
    echo "image: 'web:1', $BOX, command: [httpd, -f, -p, '80', -h, $2], labels: {traefik.http.routers.$1.rule: 'Host(\`$1.test\`)'${3:+, $3}}"
}
cat >"$WORK/server/edge/traefik.yml" <<'END'
global: {checkNewVersion: false, sendAnonymousUsage: false}
entryPoints: {web: {address: ":80"}}
providers:
  docker:
    defaultRule: 'Host(`{{ index .Labels "com.docker.compose.project" }}.test`)'
END
project edge <<END
  proxy:
    {image: "traefik:3", $BOX, ports: ["8080:80"], volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro", "./traefik.yml:/etc/traefik/traefik.yml:ro"],
     command: [traefik]}
END
mkdir -p "$WORK/server/notes/www/cgi-bin"
echo notes >"$WORK/server/notes/www/index.html"
cat >"$WORK/server/notes/www/cgi-bin/rows" <<END
#!/bin/sh
rows=\$($PG/psql -qAt -h db -U postgres -c 'create table if not exists t (n int)' -c "\${QUERY_STRING:+insert into t values (1);} select count(*) from t") &&
    printf 'Content-Type: text/plain\n\n%s\n' "\$rows"
END
chmod +x "$WORK/server/notes/www/cgi-bin/rows"
project notes <<END
  web: {$(site notes /www | sed s/web:1/postgres:1/), volumes: ["./www:/www:ro"]}
  db:
    {image: "postgres:1", $BOX, user: "70", labels: {traefik.enable: "false"}, volumes: ["db:/data"],
     command: [sh, -c, '[ -e /data/pg ] || { $PG/initdb -N -A trust /data/pg && echo "host all all all trust" >>/data/pg/pg_hba.conf; }; rm -f /data/pg/postmaster.pid; exec $PG/postgres -D /data/pg -h "*" -k /tmp']}
volumes: {db: {}}
END
echo films >"$WORK/server/downloads/films/index.html"
project player <<<"  web: {$(site player /films | sed 's/, labels.*//'), volumes: ['../downloads/films:/films:ro']}"
project fetcher <<<"  web: {$(site fetcher /downloads/films), volumes: ['../downloads:/downloads']}"
echo tunnel >"$WORK/server/tunnel/index.html"
project tunnel <<END
  vpn: {image: "web:1", $BOX, command: [sleep, 1d], labels: {traefik.enable: "false"}}
  web: {$(site tunnel /tmp 'traefik.http.services.tunnel.loadbalancer.server.port: "80"'), network_mode: "service:vpn", volumes: ["./index.html:/tmp/index.html:ro"]}
END
at=1
get() { host client curl -s -m 2 -H "Host: $1.test" "http://$(address "$at"):8080/${2:-}"; } # NAME [PATH]
answers() { echo "$(get notes cgi-bin/rows) $(get player) $(get fetcher) $(get tunnel)"; }
expect_match_within 90 '^0 films films tunnel$' answers
expect_prints 1 get notes 'cgi-bin/rows?add'

say "-- a proxy that would move without its sites makes the import go back"
expect_error 'answered 200 for [a-z]*\.test on port 8080 under Docker, but now it answers 404' import --alone --timeout 10s edge
expect_match 'the container notes-web-1 stays with Docker'
expect_match_within 60 '^1 films films tunnel$' answers
expect_absent proxy shoal 1 network ls

say "-- so does one whose only site has its name from the default rule"
expect_exit 0 on_h1 "$DOCKER" stop notes-web-1 fetcher-web-1 tunnel-web-1
expect_error 'answered 200 for player\.test on port 8080' import --alone --timeout 3s edge
expect_exit 0 on_h1 "$DOCKER" start notes-web-1 fetcher-web-1 tunnel-web-1
expect_match_within 60 '^1 films films tunnel$' answers

say "-- one project is named, and all move"
import player >"$WORK/said" 2>&1 || fail "the import has failed: $(grep ^shoal: "$WORK/said")"
expect_success 'it moves along, because it shares the network proxy with player' cat "$WORK/said"
expect_match_within 10 '^1 films films tunnel$' answers
expect_prints '' on_h1 "$DOCKER" ps -q
expect_exit 0 shoal 1 exec fetcher_web.1 sh -c 'echo new >/downloads/films/index.html; sync'
expect_prints new get player

rows=1
for lost in 1 2 3; do
    say "-- h$lost is lost"
    at=$((lost % 3 + 1))
    for volume in $(shoal "$at" volume ls --cluster -q | grep -v '\.'); do expect_within 120 synced_mirror_of "$volume" "$at"; done
    expect_prints $((++rows)) get notes 'cgi-bin/rows?add'
    began=$(milliseconds)
    host_unplug "$lost"
    (expect_match_within 120 "^$rows new new tunnel\$" answers) ||
        fail "$(answers), with these tasks: $(for stack in edge notes fetcher player tunnel; do shoal "$at" stack ps "$stack"; done 2>&1)"
    say "all sites answer after $(($(milliseconds) - began)) ms"
    [ "$lost" = 3 ] || { host_boot "$lost"; expect_ready "$at" "$lost"; }
done
