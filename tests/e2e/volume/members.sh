#!/usr/bin/env bash
# Members with a volume each: planned stops wait for a missing member, and the members spread out again.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

holders() { for slot in 1 2 3; do holder_of "db-$slot" 1; done | sort | paste -sd ' '; }
are_apart() { [ "$(holders | tr ' ' '\n' | sort -u | wc -l)" = 3 ] && running 1 db 3; }
started() { shoal 1 service ps db --format json | jq -r .ID | sort | paste -sd ' '; }

cluster_up 3
make_small_image
cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 1 update --rebalance-delay 1s
# A member is missing while its volume has the file "ill".
expect_exit 0 shoal 1 service create --name db --replicas 3 --stop-signal KILL --update-monitor 1s --update-parallelism 0 \
    --mount 'type=volume,src=db-{{.Task.Slot}},dst=/data' --ready-cmd 'test ! -e /data/ill' --ready-interval 200ms \
    web:1 sh -c 'echo x >>/data/log; exec sleep 10000'
expect_prints "1 2 3" holders
for slot in 1 2 3; do slots[$(holder_of "db-$slot" 1)]=$slot; done
ill=$(shoal 1 volume inspect "db-${slots[1]}" | jq -r '.[0].Mountpoint')/ill

say "-- a drain waits for a missing member, and says so"
: >"$ill"
expect_within 20 why_says db 'readiness'
before=$(started)
expect_exit 0 shoal 1 node update --availability drain h2
expect_match_within 30 "waiting for 1 task to leave h2; member db.${slots[1]} does not serve" shoal 1 operation ls
expect_match_within 30 "its move is delayed: member db.${slots[1]}" shoal 1 volume status "db-${slots[2]}"
expect_prints "$before" started

say "-- the option forces that drain only"
expect_exit 0 shoal 1 node update --ignore-quorum --availability drain --wait h2
rm "$ill"
expect_match_within 30 '^warning: service db: the members db.[123] and db.[123] share node h' shoal 1 doctor
expect_exit 0 shoal 1 node update --availability active h2
expect_absent ignore-quorum shoal 1 node inspect h2

say "-- a member returns to the machine"
expect_within 60 are_apart
expect_absent 'share node' shoal 1 doctor

say "-- an update stops no task whose successor could not start on a paused node"
for i in 1 2 3; do expect_exit 0 shoal 1 node update --availability pause "h$i"; done
before=$(started)
expect_exit 0 shoal 1 service update --detach --env-add V=2 db
expect_within 20 why_says db 'the old tasks keep running.*make a node ready and active'
expect_prints "$before" started
say ok
