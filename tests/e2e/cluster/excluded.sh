#!/usr/bin/env bash
# A manager that was excluded while it was off learns that from `doctor`, and the advice works.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
cluster_up 3
cluster_join 3
for n in 2 3; do expect_within 30 node_is 1 $n reachable; done
kill -STOP "$(cat "$WORK/1/pid")" # Its links stay up until they time out.
expect_error 'not a majority|not have a leader' shoal 2 node demote h3
expect_error 'not a majority|not have a leader' shoal 3 node demote h2
daemon_kill 1
within 60 node_is 2 1 down || fail "host 1 is not down"
for n in 2 3; do # the leader and a follower
    expect_error 'not a majority.*node demote h1' shoal $n node demote h3
    expect_error 'not a majority.*node demote h1' shoal $n leave --force
done
expect_exit 0 shoal 2 node demote h1
within 30 shoal 2 node rm --force h1 || fail "host 1 cannot be removed"

expect_refusal() {
    daemon_start 1
    expect_match_within 60 'the other managers refuse this node' shoal 1 doctor
    expect_error 'shoal leave --force' shoal 1 doctor
    ! prints_match 'recover|unreachable|does not answer' shoal 1 doctor || fail "doctor blames the other managers"
}

say "-- as a removed node, then as one with a certificate of a former CA"
expect_refusal
daemon_kill 1
expect_exit 0 shoal 2 ca --rotate
expect_refusal

expect_exit 0 shoal 1 leave --force
expect_exit 0 shoal 1 join --token "$(shoal 2 token worker -q)" --advertise-addr "$(address 1)" "$(address 2):2377"
expect_ready 2 1 2 3
say "an excluded manager is told so"
