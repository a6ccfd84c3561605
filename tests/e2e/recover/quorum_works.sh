#!/usr/bin/env bash
# A recovery while the other managers run makes workers of them. A manager that it has left behind can leave.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

is_worker() { fails_with 'not a swarm manager' shoal "$1" node ls; } # HOST

cluster_up 3
cluster_join 3
expect_settled
expect_exit 0 shoal 1 recover --yes
for i in 2 3; do expect_within 30 is_worker "$i"; done
expect_settled

say "-- they can be promoted again, and a follower can recover too, also with one manager down"
expect_exit 0 shoal 1 node promote h2 h3
for i in 2 3; do expect_within 30 node_is 1 "$i" reachable; done
expect_settled
daemon_stop 3
expect_exit 0 shoal 2 recover --yes
expect_within 30 is_worker 1
daemon_start 3
expect_within 30 is_worker 3
expect_settled

say "-- a manager without a leader leaves by force, although it has a link to another"
expect_exit 0 shoal 2 node promote h1 h3
for i in 1 3; do expect_within 30 node_is 2 "$i" reachable; done
expect_settled
daemon_stop 1
daemon_stop 3
expect_exit 0 shoal 2 recover --yes
daemon_start 1
is_left_behind() { is_worker 1 || finds 1 no_leader; } # it becomes a worker if the recovered manager reaches it first
expect_within 60 is_left_behind
expect_exit 0 shoal 1 leave --force
