#!/usr/bin/env bash
# An image that one of 20 nodes has is found, though nodes are asked 16 at a time.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
cluster_up 20
cluster_join 1

# Every node has an image of its own, so some are behind the first 16 whatever their order is.
for i in $(seq 2 "$HOSTS"); do
    echo "$i" >"$WORK/number"
    tar -C "$WORK" -c number | shoal "$i" image import - "localhost:1/of:$i" >/dev/null
done
within 60 shoal 1 image pull "localhost:1/of:$HOSTS" || fail "host 1 does not learn of the last host"
is_answered() { run_command shoal 1 image pull "$1" && [[ $ERR != *'nodes did not answer'* ]]; }
for i in $(seq 2 "$HOSTS"); do
    within 60 is_answered "localhost:1/of:$i" && [ "$CODE" = 0 ] || unexpected failed
done
say "ok"
