#!/usr/bin/env bash
# Two of three managers are lost for good. The third recovers the cluster with everything in it.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
cluster_up 4
cluster_join 3
make_small_image
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null
echo hidden | shoal 1 secret create key - >/dev/null
shoal 1 network create back >/dev/null
shoal 1 service create -d --name web --replicas 4 --network back -p 8080:80 --stop-grace-period 0s web:1 \
    sh -c "$(web_server v1)" >/dev/null
expect_running 1 web 4
kept=$(containers 1)

say "-- Two managers are gone: the last one says what it has, and asks"
host_kill 2
host_kill 3
expect_error 'confirm with --yes' shoal 1 recover </dev/null
expect_match '4 nodes, 1 services, .* 1 secrets'
expect_match 'given up: h[23], h[23]'

say "-- It recovers the cluster"
started=$(milliseconds)
expect_exit 0 shoal 1 recover --yes
say "   after $(($(milliseconds) - started)) ms"
expect_running 1 web 4
expect_ready 1 1 4
expect_exit 0 shoal 1 secret inspect key
expect_exit 0 shoal 1 network inspect back
[ "$(comm -12 <(echo "$kept") <(containers 1))" = "$kept" ] || fail "containers of host 1 were replaced"
within 20 ask 4 || fail "the published port does not answer"

say "-- It stays recovered after a restart, and takes new managers"
daemon_stop 1
daemon_start 1
within 20 leads 1 1 || fail "no leader after the restart"
expect_exit 0 shoal 1 node promote h4
within 30 node_is 1 4 reachable || { shoal 1 node ls; fail "host 4 does not become a manager"; }
echo "ok"
