#!/usr/bin/env bash
# A block of a mirrored volume rots below the host's file system. btrfs then refuses to read it, and XFS returns
# the wrong bytes. On either copy, the program gets its data, and only that block is repaired.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
disk "$WORK/2/state" 1G btrfs
PLATTERS[2]=$(echo "$WORK"/disk.*)
disk "$WORK/3/state" 1G xfs
PLATTERS[3]=$(printf '%s\n' "$WORK"/disk.* | grep -vxF "${PLATTERS[2]}")
DAEMON_OPTIONS+=(--disk-min-free 10m)

rot() { # HOST TEXT: changes its first byte on that host's disk, in each version that the disk still has
    local at places
    sync -f "$WORK/$1/state"
    places=$(LC_ALL=C grep -obUaF -- "$2" "${PLATTERS[$1]}" | cut -d : -f 1)
    [ -n "$places" ] || fail "the disk of h$1 lacks '$2'"
    for at in $places; do printf '#' | dd of="${PLATTERS[$1]}" bs=1 seek="$at" conv=notrunc,fsync status=none; done
    dd if="$(echo "$(volumes_of "$1")"/.mirrors/*/image)" iflag=nocache count=0 status=none
}
read_archive() { timeout -s KILL 120 dd if="$(mounted_on "$1")/archive" iflag=direct bs=256k status=none | cksum; } # HOST

cluster_up 3
make_small_image
cluster_join 1
db_create 2 'exec sleep 1d'
expect_exit 0 shoal 1 volume mirror --size 64M data h3
expect_within 60 db_is_on 2
for name in read_on_2 read_on_3 mirrored_on_2 mirrored_on_3; do head -c 2100K /dev/urandom && echo "$name"; done >"$WORK/archive"
dd if="$WORK/archive" of="$(mounted_on 2)/archive" bs=1M conv=fsync status=none
sum=$(cksum <"$WORK/archive")

for holder in 2 3; do
    mirror=$((5 - holder))
    say "-- h$holder holds the volume"
    expect_mirror_on $mirror
    expect_success 'both copies of volume data are intact$' shoal 1 volume verify data
    rot $holder read_on_$holder
    expect_prints "$sum" read_archive $holder
    expect_match_within 30 '4 kB were repaired on its holder' shoal 1 doctor
    rot $mirror mirrored_on_$mirror
    expect_success '0 kB were repaired on its holder, and 33 kB on its mirror' shoal 1 volume verify data
    [ $holder = 3 ] || expect_exit 0 shoal 1 volume move data h3
    expect_within 60 db_is_on 3
done
