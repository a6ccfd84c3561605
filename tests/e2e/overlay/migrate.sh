#!/usr/bin/env bash
# Follows docs/start/from-swarm.md to the letter: two machines with dockerd, a Swarm and a running stack, whose
# services move to Shoal one by one. No request to the published port fails meanwhile.
set -eu
cd "$(dirname "$0")"
PAGE=$PWD/../../../docs/start/from-swarm.md
. ../lib_cluster.sh
need jq iptables runc
. ../lib_overlay_firewalls.sh
packages_fetch docker.io containerd

# follow SECTION [BLOCK [LAST]]: runs the page's blocks of commands in a section, on h1
blocks() { # LANGUAGE SECTION FIRST LAST
    awk -v language="$1" -v section="## $2" -v first="$3" -v last="$4" '
        /^## / { inside = index($0, section) == 1 }
        /^```/ { open = !open && inside && $0 == "```" language; count += open; next }
        open && count >= first && count <= last' "$PAGE" | sed 's/192\.0\.2\./10.99.0./g'
}
follow() {
    echo "$(date +%T) section $*" >>"$WORK/lost"
    local commands
    commands=$(blocks sh "$1" "${2:-1}" "${3:-${2:-9}}")
    [ -n "$commands" ] || fail "the page has no commands in section $1"
    on_machine 1 env HOME="$WORK/home" bash -euc "cd '$WORK/app'; $commands" </dev/null >"$WORK/followed" 2>&1 ||
        fail "section $1: $(cat "$WORK/followed")"
}
dock() { local i=$1; shift; on_machine "$i" env HOME="$WORK/home" docker "$@"; }
page() { ip netns exec "$CLUSTER-client" curl -sf -m 10 "http://$(address "$1"):8080/"; }
page_or_note() { page "$1" || { echo "$(date +%T) curl: $?" >>"$WORK/lost"; return 1; }; }
says() { [ "$(page "$1")" = "$2" ]; } # HOST TEXT
serves() { # CLUSTER: both machines answer with a page of a task there
    within 60 says 1 "$1" && within 60 says 2 "$1" || fail "port 8080 does not lead to $1: $(page 1)"
}
has_tasks() { # SERVICE COUNT
    [ "$(dock 1 service ps -f desired-state=running --format '{{.CurrentState}}' "$1" | grep -c ^Running)" = "$2" ]
}
reads_db() { # TEXT: of the task of web that Shoal runs on h1
    local task
    task=$(on_machine 1 shoal service ps app_web --format json |
        jq -r 'select(.NODE == "h1" and (.STATE | startswith("running"))) | .ID' | head -n 1)
    [ "$(on_machine 1 shoal exec "$task" curl -sf -m 2 http://db:5432/)" = "$1" ]
}

HOSTS=2
echo "$GUARD $CLUSTER $HOSTS" >"$WORK/owner"
switch_up
wire client 10.99.0.100
mkdir -p "$WORK/home" "$WORK/app"
make_image
for i in 1 2; do
    wire $i "$(address $i)"
    host_start $i
    packages_install $i docker.io containerd
    on_machine $i cp "$SHOAL" /usr/bin/shoal
    service_start $i dockerd dockerd --data-root "$WORK/$i/docker" --exec-root /run/docker --pidfile /run/docker.pid \
        --host unix:///run/docker.sock --storage-driver vfs --cgroup-parent "/$GROUP/docker$i"
done
for i in 1 2; do
    within 90 dock $i version || fail "dockerd of h$i does not start"
    dock $i import "$WORK/image.tar" web:1 >/dev/null
done

say "-- a Swarm with a running stack"
dock 1 swarm init --advertise-addr "$(address 1)" >/dev/null
dock 2 swarm join --token "$(dock 1 swarm join-token -q worker)" "$(address 1):2377" >/dev/null
cat >"$WORK/app/compose.yml" <<'YAML'
version: "3.8"
services:
  web:
    image: web:1
    command: sh -c "mkdir -p /www; cp /page /www/index.html; exec httpd -f -p 80 -h /www"
    configs: [page]
    networks: [back]
    ports: [{target: 80, published: 8080, mode: host}]
    deploy: {mode: global}
  db:
    image: web:1
    command: sh -c "[ -s /data/index.html ] || cp /run/secrets/key /data/index.html; exec httpd -f -p 5432 -h /data"
    secrets: [key]
    networks: [back]
    volumes: ["data:/data"]
    deploy: {endpoint_mode: dnsrr, placement: {constraints: [node.hostname == h1]}}
networks: {back: {}}
volumes: {data: {}}
configs: {page: {file: page}}
secrets: {key: {external: true}}
YAML
echo swarm >"$WORK/app/page"
echo motd | dock 1 config create motd - >/dev/null
echo "first key" | dock 1 secret create key - >/dev/null
on_machine 1 env HOME="$WORK/home" docker stack deploy -c "$WORK/app/compose.yml" app >/dev/null 2>&1
within 120 has_tasks app_web 2 && within 60 has_tasks app_db 1 || fail "the Swarm's stack does not run"
serves swarm

say "-- Shoal next to it"
blocks ini 1. 1 1 >"$WORK/daemon.conf"
[ -s "$WORK/daemon.conf" ] || fail "the page has no options for the daemon"
for i in 1 2; do
    service_start $i shoal shoal daemon --state-dir "$WORK/$i/state" --cgroup-parent "/$GROUP/h$i" \
        --config "$WORK/daemon.conf"
    within 30 on_machine $i shoal version || fail "the daemon of h$i does not answer"
done
follow 1. 1
# shellcheck disable=SC2046
on_machine 2 $(on_machine 1 shoal token worker | grep -o 'shoal join.*') --advertise-addr "$(address 2)" >/dev/null
follow 1. 2
follow 2.
dock 1 --context shoal config inspect -f '{{printf "%s" .Spec.Data}}' motd | grep -qx motd || fail "config"

say "-- web moves"
load_start moves page_or_note 1
# Here, Swarm can publish ports in host mode only; Shoal publishes this one on all machines.
sed -i 's/, mode: host//' "$WORK/app/compose.yml"
echo shoal >"$WORK/app/page"
blocks yaml 3. 1 1 >"$WORK/app/later.yml"
follow 3. 1
serves shoal
within 60 reads_db "first key" || fail "web does not reach the Swarm's db"
on_machine 1 shoal service rm app_web >/dev/null
serves swarm
follow 3. 1
serves shoal
follow 3. 2
serves shoal

say "-- db moves with its data"
follow 4.
within 60 reads_db "first key" || fail "web does not reach db, or its data is gone"
serves shoal

say "-- the Swarm ends"
follow 5.
dock 2 swarm leave --force >/dev/null
serves shoal
read -r good bad <<<"$(load_stop moves)"
[ "$good" -gt 20 ] && [ "$bad" = 0 ] || fail "$bad of $((good + bad)) requests failed: $(cat "$WORK/lost")"
say ok
