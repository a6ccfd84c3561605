#!/usr/bin/env bash
# The mirror gets what no program syncs: by itself, or before each write returns.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors

# Prints the files of the mirror's image, as a failover would find them now.
at_mirror() { # HOST FILE..
    local file
    cp --sparse=always "$(volumes_of "$1")"/.mirrors/*/image "$WORK/snapshot"
    e2fsck -p -E journal_only "$WORK/snapshot" >/dev/null 2>&1 || true
    for file in "${@:2}"; do debugfs -R "cat /data/$file" "$WORK/snapshot" 2>/dev/null; done | tr -d '\n'
}
sectors_written() { awk '{ print $7 }' "/sys/dev/block/$(stat -c %Hd:%Ld "$(mounted_on "$1")")/stat"; }
flushes() { awk '{ print $16 }' "/sys/dev/block/$(stat -c %Hd:%Ld "$(mounted_on "$1")")/stat"; }
has_flushes() { [ "$(flushes "$1")" -ge "$2" ]; }
image_time() { stat -c %y "$(volumes_of "$1")"/.mirrors/*/image; }
write_back_pid() { pgrep -f "shoal-mirror write-back $WORK/$1/"; }
has_no_write_back() { ! write_back_pid "$1"; }
# A round that finds nothing to write still sends the device one flush, and a round that writes sends at most three.
await_rounds() { expect_within 20 has_flushes "$1" $(($(flushes "$1") + 7)); }

cluster_up 3
make_image
cluster_join 1
db_create 2 'sleep 1d'
for name in appended mapped renamed; do echo old >"$(data_on 2)/$name"; done
expect_exit 0 shoal 1 volume mirror --size 32M data h3
expect_within 60 db_is_on 2
expect_match_within 60 'unsynced writes reach the mirror within [0-9]+ s' shoal 1 volume status data

say "-- each kind of write arrives, also from open files and without a daemon"
for i in 1 2 3; do daemon_kill "$i"; done
coproc python3 -c 'import mmap, os, sys
os.chdir(sys.argv[1])
with open("closed", "w") as f: f.write("closed")
with open("new", "w") as f: f.write("renamed")
os.rename("new", "renamed")
os.write(os.open("appended", os.O_WRONLY | os.O_APPEND), b"er")
view = mmap.mmap(os.open("mapped", os.O_RDWR), 3)
view[:] = b"map"
print(flush=True)
input()' "$(mounted_on 2)"
read -r <&"${COPROC[0]}"
await_rounds 2
expect_prints closedrenamedoldermap at_mirror 3 closed renamed appended mapped
echo >&"${COPROC[1]}"
for i in 3 2 1; do daemon_start "$i"; done
expect_mirror_on 3

say "-- an idle volume writes to neither disk"
await_rounds 2
before="$(sectors_written 2) $(image_time 3)"
await_rounds 2
expect_prints "$before" echo "$(sectors_written 2) $(image_time 3)"

say "-- the process that writes back is replaced when it dies"
first=$(write_back_pid 2)
kill -KILL "$first"
echo again >"$(mounted_on 2)/again"
await_rounds 2
expect_prints again at_mirror 3 again

say "-- with sync, a write has arrived when it returns, also to a file that was open before"
task=$(rows 1 db)
exec {early}>"$(mounted_on 2)/early"
expect_error 'sync or async' shoal 1 volume mirror --writes always data
expect_exit 0 shoal 1 volume mirror --writes sync data
expect_success 'each write waits' shoal 1 volume status data
expect_prints "$task" rows 1 db
kill -STOP "$(write_back_pid 2)"
echo early >&"$early"
exec {early}>&-
expect_prints early at_mirror 3 early
expect_exit 0 shoal 1 exec db.1 sh -c 'echo late >/data/new && busybox mv /data/new /data/late'

say "-- a failover keeps the setting, and says what may be missing"
host_kill 2
expect_within 60 db_is_on 3
expect_prints late cat "$(mounted_on 3)/late"
expect_success 'unsynced changes through mmap of the last [0-9]+ s may be missing' shoal 1 operation wait failover:data
expect_success 'its last failover may have lost unsynced changes' shoal 1 volume status data
expect_success ' /data .* rw,sync,' shoal 1 exec db.1 cat /proc/self/mountinfo

say "-- the process ends with the mount"
expect_exit 0 shoal 1 volume mirror -d --writes async data
expect_within 30 prints_no ' /data .* rw,sync,' shoal 1 exec db.1 cat /proc/self/mountinfo
expect_exit 0 shoal 1 volume mirror --off data
expect_within 30 has_no_write_back 3
