#!/usr/bin/env bash
# The leader and a worker get new addresses while a service runs. Then a clone of the worker starts.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
cluster_up 5
HOSTS=3 cluster_join 3
shoal 4 join --token "$(shoal 1 token worker -q)" "$(address 1):2377" >/dev/null # with its only address
make_small_image
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null
shoal 1 service create -d --name web --constraint node.hostname==h4 -p 8080:80 --stop-grace-period 0s web:1 \
    sh -c "$(web_server v1)" >/dev/null
expect_running 1 web 1
move() { # HOST NUMBER [OPTION..]
    daemon_stop "$1"
    ip -n "$CLUSTER-$1" addr flush dev eth0
    ip -n "$CLUSTER-$1" addr add "$(address "$2")/24" dev eth0
    daemon_start "$1" "${@:3}"
    within 60 node_is 2 "$1" "$(address "$2")" || fail "host $1 keeps its address: $(shoal 2 node ls)"
}

say "-- By a host name, and by the only address"
echo "$(address 51) first.test" >"$WORK/hosts"
nsenter -t "$(cat "$WORK/1/mounts.pid")" -m mount --bind "$WORK/hosts" /etc/hosts
move 1 51 --advertise first.test
move 4 54
expect_ready 2 1 4
within 60 ask 51 || fail "no traffic from host 1 to host 4"
within 30 shoal 1 service rm web || fail "the moved manager accepts no changes"

say "-- Managers show when a certificate expires, and an identity that is used twice"
expect_exit 0 shoal 2 node inspect h4
expect_json '(.[0].Description.CertExpiresAt[:19] + "Z" | fromdate) - now | . > 89 * 86400 and . < 91 * 86400'
daemon_stop 4
daemon_stop 5
cp -a "$WORK/4/state"/{node,member,agent} "$WORK/5/state"
daemon_start 4
daemon_start 5
has_duplicate() { shoal 2 node ls | grep -q 'duplicate identity'; }
within 120 has_duplicate || fail "node ls: $(shoal 2 node ls)"
echo "ok"
