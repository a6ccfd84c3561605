#!/usr/bin/env bash
# The anonymous volumes of the last release's tasks become those of their slots, while the tasks run.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_upgrade.sh

in_db() { shoal 1 exec db.1 sh -c "$1"; }
need_released "$(tail -n 1 ../../gate/releases.txt)"
export SHOAL=$RELEASED
cluster_up 1
make_small_image
cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 1 service create --name db --stop-signal KILL --update-monitor 100ms --mount type=volume,target=/data \
    --sidecar 'name=cron,image=web:1,args=sleep 1d' --stop-grace-period 0s web:1 sleep 1d
expect_exit 0 in_db 'echo earlier >/data/rows'
expect_exit 0 shoal 1 service update --force db # leaves an older task with a volume of its own
expect_exit 0 in_db 'echo one >>/data/rows'
expect_exit 0 shoal 1 service create --name each --mode global --stop-signal KILL --update-monitor 100ms \
    --mount type=volume,target=/data web:1 sleep 1d
expect_exit 0 shoal 1 exec each sh -c 'echo three >/data/rows'
before=$(containers 1)

daemon_stop 1
export SHOAL=$CURRENT
daemon_start 1
expect_match_within 60 '^db\.1\..{8}-data +h1 +held' shoal 1 volume ls --cluster
expect_prints "$before" containers 1
expect_within 30 in_db 'echo two >>/data/rows'
expect_exit 0 shoal 1 service update --force db
expect_prints $'one\ntwo' in_db 'cat /data/rows'
expect_prints $'one\ntwo' shoal 1 exec db.1.cron cat /data/rows
expect_exit 0 shoal 1 service update --force each
expect_prints three shoal 1 exec each cat /data/rows
say ok
