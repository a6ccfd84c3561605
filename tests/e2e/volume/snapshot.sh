#!/usr/bin/env bash
# A backup agent freezes the file systems of a host that holds a mirrored volume. That ends, whatever the order of the mounts.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
need fsfreeze
disk "$WORK/1/state" 1G ext4
DAEMON_OPTIONS+=(--disk-min-free 10m)
cluster_up 1
make_small_image
cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 1 service create -d --name db --stop-signal KILL \
    --mount type=volume,source=data,target=/data,volume-label=shoal.volume.mirror=32M web:1 \
    sh -c 'while :; do echo row >>/data/rows; sleep 0.1; done'
expect_within 60 test -s "$(mounted_on 1)/rows"
task=$(rows 1 db)
volume=$(mounted_on 1) below=$WORK/1/state
thaw_at_exit "$below" "$volume"

has_more_rows_than() { [ "$(wc -l <"$volume/rows")" -gt "$1" ]; }
expect_task_writes() {
    expect_within 60 has_more_rows_than "$(wc -l <"$volume/rows")"
    expect_prints "$task" rows 1 db
}
# A freeze that hangs cannot be killed, so it runs in the background, and only its result is awaited.
expect_ends() { # OPTION PATH
    rm -f "$WORK/ended"
    (fsfreeze "$@" && : >"$WORK/ended") </dev/null >/dev/null 2>&1 &
    expect_within 60 test -e "$WORK/ended"
}

say "-- the volume comes first: both stay frozen until they are thawed"
expect_ends -f "$volume"
expect_ends -f "$below"
sleep 3 # the write-back looks for a freeze each second
expect_exit 0 timeout 20 "$SHOAL" --socket "$WORK/1/run/shoal.sock" log-level
expect_exit 0 fsfreeze -u "$below"
expect_ends -u "$volume"
expect_task_writes

say "-- a newer mount of the disk comes first, and the agent reaches the disk again after the volume"
expect_ends -f "$below"
expect_ends -f "$volume"
expect_ends -f "$below"

say "-- the volume is thawed first"
expect_ends -u "$volume"
expect_task_writes
