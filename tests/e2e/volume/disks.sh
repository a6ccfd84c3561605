#!/usr/bin/env bash
# One tree with every attribute goes through moves, a failover and restores, between ext4, XFS and btrfs, and
# into and out of a mount point. No copy takes the reserve of a disk.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

need jq rsync restic python3

free_mb() { df -m --output=avail "$WORK/1/state" | tail -n 1; }
on_1() { nsenter -t "$(cat "$WORK/1/mounts.pid")" -m "$@"; }
has_the_tree() { expect_prints "$tree" tree_describe "$1"; }

disk "$WORK/1/state" 260M ext4
disk "$WORK/2/state" 320M xfs
disk "$WORK/3/state" 320M btrfs
disk "$WORK/mounted" 20M ext4
rmdir "$WORK/mounted/lost+found"
mkdir "$WORK/repository"
# shellcheck disable=SC2034 # lib_cluster.sh reads it
DAEMON_OPTIONS=(--disk-min-free 60m)
rsync_holds_if true
cluster_up 3
make_image
cluster_join 1
expect_exit 0 shoal 1 secret create word - <<<"a-word"
db_create 1 'sleep 1d'
expect_exit 0 shoal 1 service scale db=0
tree_fill "$(data_on 1)"
tree=$(tree_describe "$(data_on 1)")

say "-- moves from ext4 to XFS, and on to btrfs"
expect_exit 0 shoal 1 volume move data h2
has_the_tree "$(data_on 2)"
truncate -s 270M "$(data_on 2)/sparse"
expect_exit 0 shoal 1 volume backup --repository "$WORK/repository" --password-secret word --keep-last 1 data
rm "$(data_on 2)/sparse"
expect_exit 0 shoal 1 volume move data h3
has_the_tree "$(data_on 3)"

say "-- a refresh that grows stops at the reserve, and frees what it has written"
expect_exit 0 shoal 1 volume standby --every 1h data h1
before=$(free_mb)
head -c "$((before - 10))M" /dev/zero | tr '\0' x >"$(data_on 3)/grown"
expect_error 'no space left' shoal 1 volume standby --every 1h data h1
[ "$(free_mb)" -gt $((before - 10)) ] || fail "of $before MB, $(free_mb) are free"

say "-- a failover from btrfs onto a mount point"
expect_exit 0 shoal 1 volume create data
on_1 mount --bind "$WORK/mounted" "$(data_on 1)"
host_kill 3
expect_within 60 node_is 1 3 down
expect_exit 0 shoal 1 volume failover --yes data
has_the_tree "$WORK/mounted"

say "-- the retention spares the backup from before the volume shrank"
large=$(ls "$WORK/repository/data/snapshots")
expect_exit 0 shoal 1 volume backup data

say "-- its restore onto the mount point, with a sparse file that is larger than the disks"
echo newer >"$WORK/mounted/rows"
expect_exit 0 shoal 1 volume restore --replace data "$large"
has_the_tree "$WORK/mounted"
has_the_tree "$(volumes_of 1)"/data.diverged-*/_data
expect_prints newer cat "$(volumes_of 1)"/data.diverged-*/_data/rows
expect_prints $'kinds\nsparse' ls "$WORK/mounted"
rm "$WORK/mounted/sparse"

say "-- neither a backup nor a restore takes the reserve"
expect_within 30 has_no_copies 1
fallocate -l "$(($(free_mb) - 50))M" "$WORK/1/state/filler"
expect_error 'no space left' shoal 1 volume backup data
expect_error 'no space left' shoal 1 volume restore --replace data
make_room 1 rm "$WORK/1/state/filler"

say "-- a move from the mount point"
expect_exit 0 shoal 1 volume move data h2
has_the_tree "$(data_on 2)"
expect_within 30 prints_no . ls "$WORK/mounted"
expect_within 30 has_no_copies 1
expect_exit 0 on_1 mountpoint "$(data_on 1)"

say "-- a file system that other machines may share is not emptied; ramfs stands for one"
on_1 mount -t ramfs shared "$(data_on 1)"
on_1 touch "$(data_on 1)/theirs"
expect_error 'other machines may use' shoal 1 volume restore --replace --node h1 data
expect_error 'other machines may use' shoal 1 volume move data h1
expect_prints theirs on_1 ls "$(data_on 1)"
has_the_tree "$(data_on 2)"

say "-- a restore is refused by a read-only mount and by too few inodes, and names the cause if a mount fails later"
on_1 umount "$(data_on 1)"
on_1 mount -t tmpfs -o ro,nr_inodes=2 few "$(data_on 1)"
expect_error 'Read-only file system' shoal 1 volume restore --replace --node h1 data
on_1 mount -o remount,rw "$(data_on 1)"
expect_error 'too few inodes' shoal 1 volume restore --replace --node h1 data
on_1 mount -o remount,nr_inodes=100k "$(data_on 1)"
: >"$WORK/hold"
shoal 1 volume restore --replace --node h1 data >"$WORK/restore" 2>&1 &
restore=$!
expect_within 60 test -e "$WORK/held" # the check has passed
on_1 mount -o remount,nr_inodes=2 "$(data_on 1)"
rm "$WORK/hold"
expect_within 30 grep 'node h1: cannot move the copy to .*: No space left' "$WORK/restore"
has_the_tree "$(data_on 2)"
daemon_stop 1
on_1 umount "$(data_on 1)"
daemon_start 1
wait "$restore" || true # it may have lost its daemon
expect_exit 0 shoal 1 operation wait restore:data
has_the_tree "$WORK/mounted"
