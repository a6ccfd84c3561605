#!/usr/bin/env bash
# A mirrored volume repairs damaged blocks and its file system, notices a disk that has gone back, and keeps what a program saves
# when all machines shut down.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors

copy_on() { echo "$(volumes_of "$1")"/.mirrors/*; }
put() { dd of="$(mounted_on "$1")/$2" conv=fsync status=none; } # HOST FILE <CONTENT
read_past_cache() { dd if="$(mounted_on "$1")/$2" iflag=direct bs=4k status=none; }
rot() { # HOST TEXT: changes its first byte in that host's image
    local image at
    image=$(copy_on "$1")/image
    at=$(LC_ALL=C grep -obUaF -- "$2" "$image" | cut -d : -f 1) && [ -n "$at" ] || fail "the image of h$1 lacks '$2'"
    printf '#' | dd of="$image" bs=1 seek="$at" conv=notrunc,fsync status=none
}
has_intact() { grep -qaF -- "$2" "$(copy_on "$1")/image"; } # HOST TEXT
device_on() { basename "$(readlink "/sys/dev/block/$(stat -c %Hd:%Ld "$(mounted_on "$1")")")"; }
generation_on() { cksum <"$(copy_on "$1")/state"; }

cluster_up 3
make_small_image
cluster_join 3
db_create 2 'trap "sleep 1; echo saved | busybox dd of=/data/new conv=fsync && busybox mv /data/new /data/work; exit" TERM
    while :; do sleep 0.2; done'
expect_exit 0 shoal 1 service update --stop-signal TERM db
expect_error 'not mirrored' shoal 1 volume verify data
expect_exit 0 shoal 1 volume mirror --size 64M data h3
expect_within 60 db_is_on 2
for name in first second third; do echo "the $name text" | put 2 $name; done
sync -f "$(mounted_on 2)" # so that the files' names can be found without the journal
expect_success 'both copies of volume data are intact$' shoal 1 volume verify data

say "-- a read gets a rotten block from the mirror, and repairs it"
rot 2 'the first text'
expect_prints 'the first text' read_past_cache 2 first
has_intact 2 'the first text' || fail "the holder's block is not repaired"
expect_match_within 30 '4 kB were repaired on its holder' shoal 1 doctor

say "-- verify repairs each copy from the other"
rot 2 'the second text'
rot 3 'the third text'
expect_success '4 kB were repaired on its holder, and 33 kB on its mirror' shoal 1 volume verify data
has_intact 2 'the second text' && has_intact 3 'the third text' || fail "a block is not repaired"

say "-- a block that both copies have lost fails only its own file"
for i in 2 3; do rot $i 'the second text'; done
expect_error 'Input/output error' read_past_cache 2 second
expect_prints 'the third text' read_past_cache 2 third
expect_match_within 30 'volume data has blocks that cannot be read, in second' shoal 1 doctor
expect_error 'neither copy can supply, in second' shoal 1 volume verify data
echo anew | dd of="$(mounted_on 2)/second" bs=4k conv=sync,notrunc,fsync status=none
expect_success 'intact' shoal 1 volume verify data
expect_absent 'cannot be read' shoal 1 volume status data

say "-- errors in the file system are noticed and repaired, and a command checks it"
mkdir "$(mounted_on 2)/folder"
expect_success 'has no errors' shoal 1 volume fsck data
expect_within 60 db_is_on 2
task=$(rows 1 db)
echo planted >"/sys/fs/ext4/$(device_on 2)/trigger_fs_error"
expect_match_within 30 'the file system of volume data had errors' shoal 1 doctor
expect_within 60 db_is_on 2
expect_absent "$task" rows 1 db
echo writable | put 2 third

say "-- the other copy is tried once, and then a repair that may drop files waits for the user"
block=$(debugfs -R 'bmap data/folder 0' "$(copy_on 2)/image" 2>/dev/null)
for i in 2 3; do printf '#' | dd of="$(copy_on $i)/image" bs=1 seek=$((block * 4096)) conv=notrunc,fsync status=none; done
expect_error 'volume fsck --force data' shoal 1 volume fsck data
expect_within 60 db_is_on 3
expect_mirror_on 2
echo planted >"/sys/fs/ext4/$(device_on 3)/trigger_fs_error"
expect_match_within 60 'volume data is not mounted: node h2: .*fsck --force data' shoal 1 doctor
expect_success 'is repaired' shoal 1 volume fsck --force data
expect_within 60 db_is_on 2
expect_prints writable cat "$(mounted_on 2)/third"
expect_mirror_on 3

say "-- the holder goes back to a snapshot, and the mirror's data wins"
mkdir "$WORK/snapshot"
cp "$(copy_on 2)"/{state,checksums,image} "$WORK/snapshot"
# Each write follows a save of the mirror's state, so the mirror has recorded a later generation in the end.
for row in 1 2 3 4; do
    before=$(generation_on 3)
    echo "row $row" | put 2 rows
    expect_within 30 prints_no "^$before\$" generation_on 3
done
kill -STOP "$(cat "$WORK/2/pid")"
pid=$(mirror_pid 2)
kill -STOP "$pid"
for file in state checksums image; do dd if="$WORK/snapshot/$file" of="$(copy_on 2)/$file" bs=1M conv=notrunc,fsync status=none; done
kill -KILL "$pid"
daemon_restart 2 KILL
expect_within 60 db_is_on 3
expect_prints 'row 4' cat "$(mounted_on 3)/rows"
expect_mirror_on 2
expect_match_within 30 'the copy of volume data on h2 had gone back' shoal 1 doctor
expect_success 'both copies of volume data are intact$' shoal 1 volume verify data

say "-- the other machines shut down first, so the holder has neither its mirror nor a quorum"
for i in 2 1 3; do expect_exit 0 shut_down $i; done
for i in 2 1; do daemon_start $i; done
expect_match_within 60 'its mirror is on h2, and is not connected' shoal 1 volume status data
expect_prints 3 holder_of data 1
daemon_start 3
expect_mirror_on 2
expect_within 60 db_is_on 3
expect_prints saved cat "$(mounted_on 3)/work"

say "-- a last flush that fails is an error of the shutdown, and reaches the owner"
expect_exit 0 shoal 1 service scale db=0
daemon_stop 3
# The next round of the write-back would save the write.
for pid in $(pgrep -f "shoal-mirror write-back $WORK/3/"); do kill -KILL "$pid"; done
echo unsaved >"$(mounted_on 3)/unsaved"
pid=$(mirror_pid 3)
kill -KILL "$pid"
expect_within 30 ended "$pid"
expect_error 'the last writes to volume data were not flushed' eval '(shut_down 3)'
daemon_start 3
expect_match_within 60 'h3 shut down before volume data was flushed' shoal 1 doctor
