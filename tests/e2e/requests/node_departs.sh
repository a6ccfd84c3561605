#!/usr/bin/env bash
# The node with a service's only task shuts down; then the next one leaves the cluster. Clients of another
# node's published port notice neither.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

LOAD=$SHOAL_BUILD/bench_requests_load
[ -x "$LOAD" ] || skip "this build has no $LOAD"
need jq

loses_nothing() { # COMMAND..
    local load
    ip netns exec "$CLUSTER-client" "$LOAD" new 2 "$(address 1):8080" >"$WORK/figures" 2>"$WORK/lost" &
    load=$!
    "$@" >/dev/null || fail "$*"
    within 20 ask 1 || fail "the published port does not answer"
    kill "$load"
    wait "$load" || true
    say "$*: requests, lost, resent, p50, p99 and max in ms: $(cat "$WORK/figures")"
    [ ! -s "$WORK/lost" ] || { head "$WORK/lost" >&2; fail "requests were lost"; }
}
availability() { expect_exit 0 shoal 1 node update --availability "$2" "$1"; }

cluster_up 3
cluster_join 1
make_small_image
for i in 1 2 3; do shoal "$i" image import "$WORK/image.tar" web:1 >/dev/null; done
availability h1 pause
availability h2 pause
# httpd ignores the stop signal, so it answers the requests that it has accepted.
shoal 1 service create -d --name web -p 8080:80 --stop-grace-period 2s web:1 sh -c "$(web_server v1)" >/dev/null
within 30 ask 1 || fail "the published port does not answer"

availability h2 active
loses_nothing shut_down 3
availability h1 active
loses_nothing shoal 2 leave
