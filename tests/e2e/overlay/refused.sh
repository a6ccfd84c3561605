#!/usr/bin/env bash
# Addresses of containers that are gone: connections to them are refused at once, whether the client has
# used the address before or not.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
need jq

task() { rows 1 "$1" | head -n 1 | cut -d ' ' -f 1; }
inside() { local name=$1; shift; shoal 1 exec "$(task "$name")" "$@"; }
create() { shoal 1 service create -d --network back --stop-grace-period 0s --constraint "node.hostname==h$1" "${@:2}" >/dev/null || fail "create $3"; }
address_of() { inside client nslookup "tasks.$1" | awk '/^Address/ { at = $NF } END { print at }'; }
is_gone() { fails_with "can't find|no servers could be reached" inside client nslookup "tasks.$1"; }
# curl: 7 = refused, 28 = no reply in time
is_refused() { local code=0; inside client curl -s -m 1 "http://$1/" >/dev/null || code=$?; [ "$code" = 7 ]; }

cluster_up 2
make_image
cluster_join 1
for i in 1 2; do shoal $i image import "$WORK/image.tar" web:1 >/dev/null; done
shoal 1 network create back >/dev/null
create 1 --name client web:1 sleep 1d
for i in 1 2; do
    create "$i" --name "used$i" web:1 sh -c "$(web_server used)"
    create "$i" --name "new$i" web:1 sh -c "$(web_server new)"
done
for name in client used1 new1 used2 new2; do within 20 running 1 $name 1 || fail "$name does not run"; done
for i in 1 2; do
    used=$(address_of "used$i") new=$(address_of "new$i")
    within 30 inside client curl -sf -m 1 "http://$used/" || fail "used$i does not answer at $used"
    shoal 1 service rm "used$i" "new$i" >/dev/null
    within 20 is_gone "used$i" && within 20 is_gone "new$i" || fail "the names of host $i remain"
    within 5 is_refused "$used" || fail "host $i: an address that the client has used is not refused"
    within 5 is_refused "$new" || fail "host $i: an address that the client has not used is not refused"
done
say ok
