#!/usr/bin/env bash
# A worker whose disk turns read-only after an error says so itself, and a drain takes its volume away.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

need jq rsync

DAEMON_OPTIONS+=(--disk-min-free 1M)
disk "$WORK/2/state" 256M ext4
mount -o remount,errors=remount-ro "$WORK/2/state"
cluster_up 2
make_small_image
cluster_join 1
db_create 2 'sleep 1d'
echo rows >"$(data_on 2)/rows"
sync -f "$(data_on 2)"

echo test >"/sys/fs/ext4/$(basename "$(findmnt -no SOURCE "$WORK/2/state")")/trigger_fs_error" ||
    skip "the kernel lacks a way to make an error of ext4"
expect_match_within 30 'Read-only file system' shoal 2 doctor
expect_exit 0 shoal 1 node update --availability drain h2
expect_within 50 db_is_on 1
expect_prints rows cat "$(data_on 1)/rows"
