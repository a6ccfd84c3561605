#!/usr/bin/env bash
# The daemon of a node is away for so long that its tasks are replaced. Clients of that node's published port
# notice neither that nor its return if the service prefers local tasks: the old ones serve until the new ones
# are routed to.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

LOAD=$SHOAL_BUILD/bench_requests_load
[ -x "$LOAD" ] || skip "this build has no $LOAD"
need jq
cluster_up 3
cluster_join 3
make_small_image
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null
shoal 1 service create -d --name web --replicas 6 --prefer-local -p 8080:80 web:1 sh -c "$(web_server v1)" >/dev/null
expect_running 1 web 6
within 20 ask 1 || fail "the published port does not answer"
old=$(containers 1)

ip netns exec "$CLUSTER-client" "$LOAD" new 4 "$(address 1):8080" >"$WORK/figures" 2>"$WORK/lost" &
load=$!
daemon_kill 1
within 30 node_is 2 1 down || fail "host 1 is not down"
within 30 running_off 2 web 6 1 || fail "the tasks of host 1 are not replaced"
daemon_start 1
expect_ready 2 1
replaced() { [ -z "$(comm -12 <(echo "$old") <(containers 1))" ]; }
within 30 replaced || fail "the old tasks of host 1 do not stop"
kill "$load"
wait "$load" || true
say "requests, lost, resent, p50, p99 and max in ms: $(cat "$WORK/figures")"
[ ! -s "$WORK/lost" ] || { cat "$WORK/lost" >&2; fail "requests were lost"; }
