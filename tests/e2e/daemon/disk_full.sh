#!/usr/bin/env bash
# The disk of one of three managers fills up. That is reported, tasks run elsewhere, its requests fail with the
# reason instead of hanging, its daemon still starts and makes room, and all of it ends when there is space again.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq fallocate
DISK=$WORK/3/state
mkdir -p "$DISK"
mount -t tmpfs -o size=150m tmpfs "$DISK" || fail "cannot mount a tmpfs"
leave_free() { # KIB
    rm -f "$DISK/filler"
    fallocate -l "$(($(df -k --output=avail "$DISK" | tail -n 1) - $1))k" "$DISK/filler"
}
has_problems() { [[ $(shoal 1 node ls --format json | jq -r 'select(.HOSTNAME == "h3").PROBLEMS') =~ $1 ]]; }
explains() { shoal 1 service why "$1" | grep -q "$2"; }
create() { shoal 1 service create -d --stop-grace-period 0s --name "$@" web:1 sleep 1000 >/dev/null; }
cluster_up 3
cluster_join 3
make_image
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null
tar -cf "$WORK/small.tar" disk_full.sh
for name in first second; do shoal 3 image import "$WORK/small.tar" $name:1 >/dev/null; done
shoal 3 volume create junk >/dev/null

say "-- Above the limit, but too little space for the image: the reason is the real one"
leave_free 12000
create pinned --constraint node.hostname==h3
within 60 explains pinned 'No space left' || fail "$(shoal 1 service why pinned)"
shoal 1 service rm pinned >/dev/null

say "-- Below the limit: no new tasks"
leave_free 4000
within 30 has_problems 'disk full' || fail "node ls: $(shoal 1 node ls)"
expect_exit 0 grep 'ERROR disk: the disk of .* is full' "$WORK/3/log"
create web --replicas 3
create each --mode global
expect_running 1 web 3
expect_absent '\<h3\>' shoal 1 service ps web
within 30 explains each 'the disk is full on .*h3' || fail "$(shoal 1 service why each)"
expect_match_within 60 'node h3 gets no new tasks: its disk' shoal 1 history

say "-- No space for the log: the others continue"
head -c 900000 /dev/urandom >"$WORK/large"
written=0
refuses_reads() {
    cat /dev/zero >>"$DISK/rest" || true
    shoal 1 config create "c$((++written))" "$WORK/large" || true # the outcome is unknown during an election
    [ "$written" -le 5 ] || shoal 1 config rm "c$written" || true # the log grows, the store need not
    shoal 3 node ls 2>&1 | grep -q 'disk of this manager is full'
}
within 300 refuses_reads || fail "the full manager does not name its disk: $(shoal 3 node ls 2>&1)"
within 60 has_problems 'disk full, log lags' || fail "node ls: $(shoal 1 node ls)"
expect_exit 0 shoal 2 config create last "$WORK/large"

say "-- Without a free block the daemon starts, and serves the commands that make room"
fill() {
    rm -f "$DISK/reserve"
    cat /dev/zero >>"$DISK/rest" 2>/dev/null || true
}
daemon_stop 3 KILL
fill
lines=$(wc -l <"$WORK/3/log")
daemon_start 3
expect_match_within 60 'gossip encryption key .* in use' sed "1,${lines}d" "$WORK/3/log"
for name in first second; do
    fill
    expect_exit 0 shoal 3 image rm $name:1
done
fill
expect_exit 0 shoal 3 volume rm junk
fill
daemon_restart 3 KILL
expect_absent 'first|second' shoal 3 image ls

say "-- Space again"
mount -o remount,size=500m "$DISK"
within 60 has_problems '^$' || fail "node ls: $(shoal 1 node ls)"
within 30 shoal 3 config inspect last || fail "the manager does not catch up"
expect_running 1 each 3
echo "ok"
