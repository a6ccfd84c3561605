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
device() { basename "$(readlink "/sys/dev/block/$(stat -c %Hd:%Ld "$(mounted_on "$1")")")"; }
sectors_written() { awk '{ print $7 }' "/sys/block/$(device "$1")/stat"; }
image_time() { stat -c %y "$(volumes_of "$1")"/.mirrors/*/image; }
write_back_pid() { pgrep -f "shoal-mirror write-back $WORK/$1/"; }
has_no_write_back() { ! write_back_pid "$1"; }
mounts_of() { grep " $(data_on "$1") " "/proc/$(cat "$WORK/$1/mounts.pid")/mountinfo"; }
in_mounts_of() { nsenter -m -t "$(cat "$WORK/$1/mounts.pid")" "${@:2}"; }
monotonic_ms() { python3 -c 'import time; print(time.monotonic_ns() // 1000000)'; }
# The process that writes back publishes this time as the length of a lock. Without one, it is 0.
flushed_until() { # HOST
    python3 -c 'import fcntl, struct, sys
asked = struct.pack("hhqqi4x", fcntl.F_RDLCK, 0, 0, 0, 0)
print(struct.unpack("hhqqi4x", fcntl.fcntl(open(sys.argv[1]), fcntl.F_OFD_GETLK, asked))[3])' "$(volumes_of "$1")"/.mirrors/*/image
}
has_flushed() { [ "$(flushed_until "$1")" -gt $(($2 + 1)) ]; } # HOST TIME
await_round() { expect_within 30 has_flushed "$1" "$(monotonic_ms)"; }
has_paused_rounds() { ! has_flushed "$1" $(($(monotonic_ms) - 3000)); }

cluster_up 3
make_image
cluster_join 1
db_create 2 'sleep 1d'
for name in appended mapped renamed; do echo old >"$(data_on 2)/$name"; done
expect_exit 0 shoal 1 volume mirror --size 32M data h3
expect_within 60 db_is_on 2
expect_volume 1 data Mirror.Set.InSync=true 'Mirror.OfHolder.LagSeconds=[1-9][0-9]*'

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
await_round 2
expect_prints closedrenamedoldermap at_mirror 3 closed renamed appended mapped
echo >&"${COPROC[1]}"
for i in 3 2 1; do daemon_start "$i"; done
expect_mirror_on 3

say "-- an idle volume writes to neither disk"
# The daemons that have just started measure the volume, which may change times of access once.
rounds_write_nothing() {
    local before
    before="$(sectors_written 2) $(image_time 3)"
    for _ in 1 2 3 4; do await_round 2; done
    [ "$before" = "$(sectors_written 2) $(image_time 3)" ]
}
expect_within 60 rounds_write_nothing

say "-- the process that writes back is replaced when it dies, also while it makes writers wait"
first=$(write_back_pid 2)
kill -STOP "$first"
expect_exit 0 in_mounts_of 2 mount -o remount,bind,nodiratime "$(data_on 2)"
expect_exit 0 in_mounts_of 2 mount -o remount,sync "$(data_on 2)"
expect_volume 1 data Mirror.Set.InSync=true 'Mirror.OfHolder.LagSeconds=([2-9]|[0-9]{2,})'
expect_success 'nodiratime.* rw,sync,' mounts_of 2
kill -KILL "$first"
expect_within 30 prints_no 'nodiratime|rw,sync' mounts_of 2
echo again >"$(mounted_on 2)/again"
await_round 2
expect_prints again at_mirror 3 again

say "-- a label lengthens the delay of the mounted volume, and the verdict says so"
task=$(rows 1 db)
expect_error 'from 1s to 1m' shoal 1 service update -d --volume-write-delay 2m db
expect_exit 0 shoal 1 service update -d --volume-write-delay 1m db
expect_match_within 90 'unsynced writes reach the mirror within 60 s' shoal 1 volume status data
expect_success 'commit=64' mounts_of 2
expect_within 30 has_paused_rounds 2
expect_match_within 30 'h2 .* may lose the unsynced writes of the last 60 s' shoal 1 survival
echo delayed >"$(mounted_on 2)/delayed"
expect_exit 0 shoal 1 service update -d --label-rm shoal.volume.write-delay db
await_round 2
expect_prints delayed at_mirror 3 delayed
expect_within 30 prints_no 'commit=' mounts_of 2

say "-- where the kernel cannot limit dirty data, writers wait during a round that has much to flush"
bdi=/sys/block/$(device 2)/bdi
if [ -e "$bdi/max_bytes" ]; then # since Linux 6.2
    expect_exit 0 in_mounts_of 2 mount --bind -o ro "$bdi" "$bdi"
    echo 0 >"$bdi/strict_limit"
fi
while [ ! -e "$WORK/seen" ]; do
    dd if=/dev/zero of="$(mounted_on 2)/burst" bs=1M count=10 status=none
    sleep 0.05
    rm "$(mounted_on 2)/burst"
done &
writer=$!
expect_match_within 60 'nodiratime.* rw,sync,' mounts_of 2
: >"$WORK/seen"
wait "$writer"
expect_within 30 prints_no 'nodiratime|rw,sync' mounts_of 2
[ ! -e "$bdi/max_bytes" ] || expect_exit 0 in_mounts_of 2 umount "$bdi"
expect_mirror_on 3

say "-- with sync, a write has arrived when it returns, also to a file that was open before"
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
