#!/usr/bin/env bash
# Addresses that are used again: a client that remembers a container's MAC reaches the next container with
# the same address at once, on its own host and on another one.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
need jq

task() { rows 1 "$1" | head -n 1 | cut -d ' ' -f 1; }
inside() { local name=$1; shift; shoal 1 exec "$(task "$name")" "$@"; }
address_of() { inside "$1" ip -o -4 addr show eth0 | awk '{ sub("/.*", "", $4); print $4 }'; }
answers() { inside client curl -sf -m 1 "http://$1/" >/dev/null; }
is_gone() { prints_no "\"$1\"" shoal 1 service ls --format json; }

cluster_up 2
make_image
cluster_join 1
for i in 1 2; do shoal $i image import "$WORK/image.tar" web:1 >/dev/null; done
shoal 1 network create --subnet 10.50.0.0/29 small >/dev/null || fail "network"
create() { # HOST NAME COMMAND..
    shoal 1 service create -d --name "$2" --network small --endpoint-mode dnsrr --stop-grace-period 0s \
        --constraint "node.hostname==h$1" web:1 "${@:3}" >/dev/null || fail "create $2"
    within 30 running 1 "$2" 1 || fail "$2 does not run"
}
create 1 client sleep 1d
seen='' again=0
for round in 1 2 3 4 5 6 7 8; do
    create $((round % 2 + 1)) "web$round" sh -c "$(web_server "$round")"
    address=$(address_of "web$round")
    case " $seen " in *" $address "*) again=$((again + 1)) ;; esac
    seen="$seen $address"
    answers "$address" || answers "$address" || fail "round $round: $address does not answer; used before: $seen"
    shoal 1 service rm "web$round" >/dev/null
    within 20 is_gone "web$round" || fail "web$round remains"
done
[ "$again" -ge 2 ] || fail "addresses were not used again: $seen"
say ok
