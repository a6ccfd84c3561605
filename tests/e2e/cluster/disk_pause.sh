#!/usr/bin/env bash
# The disk of a manager pauses while the cluster changes. The node keeps answering, stays ready, and keeps its task.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

need fsfreeze timeout jq
for i in 1 2 3; do disk "$WORK/$i/state" 1G ext4; done
DAEMON_OPTIONS+=(--disk-min-free 10m)
cluster_up 4
make_small_image
cluster_join 3
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 1 service create -d --name web --mode global --stop-signal KILL web:1 sleep 1d
expect_running 1 web 4
lead=$(leader 1)
paused=$((lead % 3 + 1))
task=$(rows "$lead" web | grep -w "h$paused")

# The daemon's loop serves this request, and needs no other node for it.
expect_answers() { expect_exit 0 timeout 20 "$SHOAL" --socket "$WORK/$paused/run/shoal.sock" log-level; }
is_manager() { shoal "$lead" node inspect "h$1" | holds '.[0].ManagerStatus.Reachability == "reachable"'; }

thaw_at_exit "$WORK/$paused/state"
fsfreeze -f "$WORK/$paused/state"

say "-- an entry of the log"
expect_exit 0 shoal "$lead" config create settings - <<<text
expect_answers

say "-- a new list of managers"
expect_exit 0 shoal "$lead" node promote h4
expect_within 60 is_manager 4
expect_answers

say "-- a new root CA key"
expect_exit 0 shoal "$lead" ca --rotate --detach
expect_match_within 60 "h$paused .*disk fails" shoal "$lead" node ls # the node itself reports that after 20 s
expect_answers

fsfreeze -u "$WORK/$paused/state"
expect_ready "$paused" "$paused"
expect_match_within 60 "$task" rows "$lead" web
expect_match_within 60 settings shoal "$paused" config ls
