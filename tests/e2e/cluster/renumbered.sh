#!/usr/bin/env bash
# All machines move to another subnet while they are off. The cluster is whole again, whether the new
# addresses are given or follow from an interface, and its secrets are there.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
move() { # SUBNET [OPTION..]: every host is host $i of SUBNET when its daemon starts again
    local i subnet=$1
    shift
    for i in 1 2 3 4; do daemon_stop "$i"; done
    for i in 1 2 3 4; do
        ip -n "$CLUSTER-$i" addr flush dev eth0
        ip -n "$CLUSTER-$i" addr add "$subnet.$i/24" dev eth0
        daemon_start "$i" "${@//%/$i}"
    done
}
node_addresses() { shoal 1 node ls -q | xargs -n 1 "$SHOAL" --socket "$WORK/1/run/shoal.sock" node inspect |
    jq -r '.[].Status.Addr' | sort | tr '\n' ' '; }
is_whole() { # SUBNET
    local i
    for i in 1 2 3 4; do node_is 1 "$i" ready || return 1; done
    [ "$(node_addresses)" = "$1.1 $1.2 $1.3 $1.4 " ]
}
must_be_whole() { # SUBNET WHAT
    local start=$SECONDS
    within 30 is_whole "$1" || fail "the cluster is not whole: $2: $(shoal 1 node ls 2>&1)"
    say "whole after $((SECONDS - start)) s: $2"
}

cluster_up 4
cluster_join 3
say secret | shoal 1 secret create s - >/dev/null

move 10.88.0 --advertise "10.88.0.%"
must_be_whole 10.88.0 "--advertise with the new addresses"
move 10.89.0 --advertise eth0
must_be_whole 10.89.0 "--advertise with an interface"
shoal 2 secret ls | grep -qw s || fail "the secret is gone"

say "-- all managers get new addresses while they run"
for i in 1 2 3; do host "$i" sh -c "ip addr flush dev eth0; ip addr add 10.89.0.1$i/24 dev eth0"; done
has_moved() { [ "$(node_addresses)" = "10.89.0.11 10.89.0.12 10.89.0.13 10.89.0.4 " ]; }
expect_within 90 has_moved
expect_ready 1 1 2 3 4
