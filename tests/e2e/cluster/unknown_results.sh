#!/usr/bin/env bash
# A command that lacks an answer fails and says why, instead of guessing.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need python3 jq
python3 unknown_results.py "$SHOAL" "$WORK"

say "-- a real manager without a leader removes a volume only if the user has chosen that manager"
cluster_up 2
cluster_join 2
printf '{"Cluster":"%s","Managers":["%s"]}' "$(api 1 GET /swarm | jq -r .ID)" "$WORK/1/run/shoal.sock" >"$WORK/shoal/cluster.json"
laptop() { XDG_CONFIG_HOME=$WORK host client "$SHOAL" "$@"; }
has_no_leader() { ! shoal 1 volume ls --cluster >/dev/null 2>&1; }
for i in 1 2; do expect_exit 0 shoal "$i" volume create twin; done
daemon_kill 2
expect_within 60 has_no_leader
expect_exit 1 laptop volume rm twin
expect_match 'it is unknown which nodes have a volume twin \(.*leader'
expect_success twin shoal 1 volume rm twin
