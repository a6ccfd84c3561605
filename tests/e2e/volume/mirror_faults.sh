#!/usr/bin/env bash
# A task with a mirrored volume keeps every row that it has synced, whichever process or node is lost.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors

# Each row is noted outside the volume once it is synced.
# shellcheck disable=SC2016
writer='while :; do n=$(cat /proc/sys/kernel/random/uuid); echo $n | busybox dd of=/data/$n conv=fsync 2>/dev/null && echo $n >>/notes/rows; sleep 0.05; done'
count() { wc -l <"$WORK/notes/rows"; }
has_more_than() { [ "$(count)" -gt "$1" ]; }
expect_writes() { expect_within 60 has_more_than $(($(count) + 3)); }
expect_all_rows_on() {
    expect_within 60 db_is_on "$1"
    expect_writes
    sort "$WORK/notes/rows" >"$WORK/noted"
    expect_prints '' comm -23 "$WORK/noted" <(sort "$(mounted_on "$1")"/*)
}
task() { shoal 1 service ps -q db | head -n 1; }
host_return() {
    ip -n "$CLUSTER-$1" link set eth0 up
    daemon_start "$1"
    expect_ready 1 "$1"
}

cluster_up 3
make_image
cluster_join 1
mkdir "$WORK/notes"
: >"$WORK/notes/rows"

say "-- a label mirrors the volume before its first task starts"
expect_exit 0 shoal 2 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 1 node update --availability pause h3
expect_exit 0 shoal 1 service create --name db --stop-signal KILL --constraint node.role==worker \
    --mount type=volume,source=data,target=/data,volume-label=shoal.volume.mirror=64M \
    --mount "type=bind,source=$WORK/notes,target=/notes" web:1 sh -c "$writer"
expect_exit 0 shoal 1 service update -d --label-add shoal.mounts=/notes=cache db
expect_match_within 30 'volume data has only one copy.*no node can take its mirror' shoal 1 doctor
expect_exit 0 shoal 1 node update --availability active h3
expect_mirror_on 3
expect_all_rows_on 2
expect_absent moved shoal 2 volume ls
expect_error 'remove the label' shoal 1 volume mirror --off data

say "-- it needs neither the managers nor its daemons"
first=$(task)
for i in 1 2 3; do daemon_kill "$i"; done
expect_writes
for i in 3 2 1; do daemon_start "$i"; done
expect_mirror_on 3
expect_prints "$first" task

say "-- the holder is lost, and with it the only node that was given the image"
expect_match_within 60 . shoal 3 image ls -q
host_kill 2
expect_all_rows_on 3
host_return 2
expect_mirror_on 2

say "-- a holder that is cut off acknowledges nothing, and comes back as the mirror"
ip -n "$CLUSTER-3" link set eth0 down
expect_all_rows_on 2
ip -n "$CLUSTER-3" link set eth0 up
expect_mirror_on 3
expect_all_rows_on 2

say "-- a holder that shuts down first flushes what was never synced"
for i in 2 3; do
    expect_exit 0 shoal "$i" run -d --stop-timeout 4 "$(shoal "$i" image ls -q)" sleep 999 # prolongs the shutdown
    seq "$i" 999999 >"$(mounted_on "$i")/.late"
    expect_exit 0 shut_down "$i"
    expect_all_rows_on $((5 - i))
    expect_exit 0 cmp <(seq "$i" 999999) "$(mounted_on $((5 - i)))/.late"
    host_return "$i"
    expect_mirror_on "$i"
done

say "-- the mirror hangs; then the holder's process is killed"
hung=$(mirror_pid 3)
head -c 16M /dev/urandom >"$WORK/bulk"
kill -STOP "$hung"
# It is more than the connection takes, so the holder has to set writes aside.
expect_exit 0 dd if="$WORK/bulk" of="$(mounted_on 2)/.bulk" bs=4M oflag=direct
expect_exit 0 cmp "$WORK/bulk" "$(mounted_on 2)/.bulk"
expect_match_within 30 'is not connected' shoal 1 volume status data
expect_writes
first=$(task)
kill -KILL "$(mirror_pid 2)"
expect_within 60 prints_no "$first" task
expect_all_rows_on 2

say "-- a mirror that is behind takes over only when a user accepts the loss"
host_kill 2
kill -CONT "$hung"
expect_match_within 60 'shoal volume failover data' shoal 1 doctor
expect_success 'is held on h2' shoal 1 volume status data
expect_error 'repeat with --yes' shoal 1 volume failover data
expect_success 'volume data is on h3' shoal 1 volume failover --yes data
expect_writes
host_return 2
expect_mirror_on 2
expect_match_within 90 '^data.copied-' shoal 2 volume ls
expect_within 30 has_no_copies 2
expect_prints '' comm -23 "$WORK/noted" <(sort "$(volumes_of 2)"/data.copied-*/_data/*)
