#!/usr/bin/env bash
# A task's host name resolves to the addresses at which others reach it, also for them and while it starts.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq getent
cluster_up 1
make_image getent
cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 1 network create --subnet 10.70.0.0/24 back
expect_exit 0 shoal 1 network create --ipv6 --subnet 10.71.0.0/24 --subnet fd71::/64 both

create() { expect_exit 0 shoal 1 service create --detach --stop-signal KILL --name "$@" web:1 sleep 1d; }
resolves() { # CONTAINER DATABASE ADDRESSES
    expect_running 1 "${1%%.*}" 1
    [ -n "$3" ] || fail "$1 has no address to compare with"
    expect_exit 0 shoal 1 exec "$1" sh -c "getent $2 \$(hostname) | sed -n 's/ *STREAM.*//p'"
    expect_output "$3"
}
has() { # SERVICE PREFIX: its address that begins so
    expect_running 1 "$1" 1
    shoal 1 exec "$1.1" ip -o addr | sed -n "s|.* inet6\? \($2[^/]*\)/.*|\1|p"
}

expect_exit 0 shoal 1 network create --internal closed
create alone --host node:host-gateway
create published --publish 8080:80
create named --network back --publish 8081:80 --hostname 'mq-{{.Task.Slot}}' \
    --sidecar 'name=side,image=web:1,stop-signal=KILL,args=sleep 1d'
create mixed --network closed --network back
create dual --network both --sidecar 'name=side,image=web:1,stop-signal=KILL,args=sleep 1d'
create outside --network host
create confined --network closed
create ring --network back --replicas 2 --hostname 'ring-{{.Task.Slot}}' --health-interval 300ms --health-retries 10000 \
    --health-cmd 'getent ahostsv4 ring-1 && getent ahostsv4 2.ring && test $(getent ahostsv4 tasks.ring | grep -c STREAM) = 2'

resolves alone.1 ahostsv4 "$(has alone '172\.')"
resolves published.1 ahostsv4 "$(has published '10\.')"
resolves named.1 ahostsv4 "$(has named '10\.70\.')"
resolves named.1.side ahostsv4 "$(has named '10\.70\.')"
resolves dual.1 ahostsv6 "$(has dual fd71:)"
resolves dual.1.side ahostsv4 "$(has dual '10\.71\.')"
resolves outside.1 ahostsv4 "$(address 1)"

say "-- tasks that are healthy only when they have found each other"
expect_running 1 ring 2
expect_exit 0 shoal 1 exec ring.1 getent ahostsv4 mq-1
expect_match "^$(has named '10\.70\.') "

say "-- the host, and the way out"
gateway=$(shoal 1 exec alone.1 ip route | sed -n 's/^default via \([^ ]*\).*/\1/p')
expect_exit 0 shoal 1 exec alone.1 cat /etc/hosts
expect_match "^$gateway.node$"
expect_running 1 mixed 1
expect_exit 0 shoal 1 exec mixed.1 ip route
expect_match "^default via $gateway "
expect_running 1 confined 1
expect_exit 0 shoal 1 exec confined.1 ip route
[[ $OUT != *default* ]] || fail "a task on an internal network has a way out: $OUT"
