#!/usr/bin/env bash
# A published port on which a program of a node listens is left to that program, there and only there. The
# commands and `doctor` say so, a label overrides, and whoever had a port keeps it across a restart.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq socat ss docker

listens() { host "$1" ss -Hlntu "sport = :$2" | grep -q .; } # HOST PORT
deaf() { ! listens "$@"; }
echo program >"$WORK/program" # the clean-up ends what names that directory
listen() { # HOST PORT ADDRESS-OF-SOCAT
    setsid ip netns exec "$CLUSTER-$1" socat "$3,fork,reuseaddr" SYSTEM:"read x; cat $WORK/program" \
        </dev/null >/dev/null 2>&1 &
    echo $! >"$WORK/listener-$1-$2"
    disown
    expect_within 20 listens "$1" "$2"
}
answer() { echo who | ip netns exec "$CLUSTER-client" timeout 5 socat -t 3 - "$1" 2>/dev/null; }
is() { [ "$(answer "${4:-tcp}:$(address "$2"):$3")" = "$1" ]; } # WHO HOST PORT [PROTOCOL]
leads_to() { within 60 is "$@" || fail "port $3 of host $2 does not lead to the $1"; }
on_loopback() { [ "$(echo who | host 1 timeout 5 socat -t 3 - tcp:127.0.0.53:53 2>/dev/null)" = "$1" ]; } # WHO
server='exec socat TCP-LISTEN:80,fork,reuseaddr SYSTEM:"read x; echo service"'
stack() { # LABEL
    cat >"$WORK/compose.yml" <<YAML
version: "3.8"
services:
  git:
    image: web:1
    command: [sh, -c, '$server']
    labels: {shoal.take-ports: "$1"}
    stop_grace_period: 0s
    ports: ["22:80", "23:80", "53:80", "54:80/udp", "55:80", {target: 80, published: 24, mode: host},
            {target: 80, published: 25, mode: host}]
    deploy: {mode: global}
YAML
}

cluster_up 2
make_image socat
shoal 1 init --advertise-addr "$(address 1)" >/dev/null || fail "init"
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null || fail "import"
listen 1 53 TCP4-LISTEN:53,bind=127.0.0.53
listen 1 54 UDP4-RECVFROM:54
listen 2 22 TCP6-LISTEN:22,ipv6only=0
listen 2 24 "TCP4-LISTEN:24,bind=$(address 2)"
shoal 1 container run -d -p 55:80 web:1 sh -c "${server/service/container}" >/dev/null || fail "run"

say "-- without the label, the deploy is refused before any change"
stack false
sed -i /take-ports/d "$WORK/compose.yml"
expect_error 'app_git would get no connections on node h1, where port 5[45]/.*=false leaves it' shoal 1 stack deploy -c "$WORK/compose.yml" app
expect_absent app_ shoal 1 service ls
expect_absent app_ shoal 1 network ls

say "-- with it, the deploy succeeds, and warns"
stack false
expect_exit 0 shoal 1 stack deploy -c "$WORK/compose.yml" app
expect_match 'service app_git on node h1: port 54/udp is left to socat.*shoal.take-ports=true'
expect_match 'port 53/tcp is served, except on loopback, where it is left to socat'
expect_match 'port 55/tcp is left to a standalone container'
leads_to service 1 22
leads_to service 1 53
expect_within 60 on_loopback program
leads_to program 1 54 udp
leads_to container 1 55

say "-- a node that joins keeps its programs' ports, and serves the others"
shoal 2 join --token "$(shoal 1 token worker -q)" --advertise-addr "$(address 2)" "$(address 1):2377" \
    >/dev/null || fail "join"
leads_to service 2 23
leads_to service 2 25
leads_to program 2 22
leads_to program 2 24
expect_success 'warning: node h2: service app_git: port 22/tcp \(and 1 more\) is left to socat' shoal 1 doctor
expect_why app_git 'on h2: port 22/tcp'
expect_success 'on node h2: port 22/tcp' shoal 1 service update -d --label-add a=b app_git
expect_success 'on node h2: port 22/tcp' shoal 1 service update -d --container-label-rm shoal.take-ports app_git
listen 2 26 TCP4-LISTEN:26
expect_error 'on node h2, where port 26/tcp is left to socat' shoal 1 service update -d --publish-add 26:80 app_git
expect_error 'port 2377/tcp is left to Shoal' \
    docker_on 1 service create -d --no-resolve-image --name own --replicas 0 -p 2377:80 web:1

say "-- after a restart without rules, it does not matter who listens first"
listen 2 23 TCP4-LISTEN:23
listen 2 25 TCP4-LISTEN:25
daemon_stop 2
shut_down 2
host 2 nft flush ruleset
kill "$(cat "$WORK/listener-2-22")" "$(cat "$WORK/listener-2-24")"
expect_within 20 deaf 2 22
expect_within 20 deaf 2 24
daemon_start 2
leads_to service 2 23
leads_to service 2 25
listen 2 22 TCP4-LISTEN:22
listen 2 24 TCP4-LISTEN:24
leads_to program 2 22
leads_to program 2 24

say "-- the label takes the ports, and they go back without it"
expect_error 'use --container-label' shoal 1 service update -d --label-add shoal.take-ports=true app_git
stack true
expect_exit 0 docker_on 1 stack deploy --resolve-image never -c "$WORK/compose.yml" app
leads_to service 2 22
leads_to service 2 24
expect_within 60 on_loopback service
expect_absent app_git:.port shoal 1 doctor
stack false
expect_success 'on node h2: port 22/tcp' shoal 1 stack deploy -d -c "$WORK/compose.yml" app
leads_to program 2 22
leads_to program 2 24
expect_within 60 on_loopback program
say "ok"
