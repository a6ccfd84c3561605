#!/usr/bin/env bash
# A manager that is demoted and promoted again before it notices either becomes a manager again.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
cluster_up 3
cluster_join
follower=$([ "$(leader 1)" = 3 ] && echo 2 || echo 3)
has_no_raft_id() { shoal 1 node inspect "h$follower" | holds '.[0].ManagerStatus == null'; }

kill -STOP "$(<"$WORK/$follower/pid")"
within 30 shoal 1 node demote "h$follower" || fail "it cannot be demoted"
within 30 has_no_raft_id || fail "it is not demoted"
within 30 shoal 1 node promote "h$follower" || fail "it cannot be promoted"
kill -CONT "$(<"$WORK/$follower/pid")"
within 60 grep -q 'demoted to worker' "$WORK/$follower/log" || fail "it does not notice its demotion"
within 60 shoal "$follower" node ls || fail "it does not become a manager again"
