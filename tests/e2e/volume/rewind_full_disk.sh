#!/usr/bin/env bash
# A rewind needs no room for files that were added since. Where its undo does not fit, the refusal names --no-undo, which works.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
for i in 1 2; do disk "$WORK/$i/state" 600M ext4; done
DAEMON_OPTIONS+=(--disk-min-free 40m)
cluster_up 2
make_small_image
cluster_join 1
cd "$WORK"
for i in 1 2; do expect_exit 0 shoal $i image import image.tar web:1; done
cat >compose.yaml <<'YAML'
services:
  db:
    image: web:1
    command: sleep 1d
    stop_signal: KILL
    volumes: ["db:/db"]
    deploy:
      labels: {shoal.volume.mirror: 160m, shoal.volume.rewind: 1h, version: "${VERSION}"}
      update_config: {monitor: 1ms}
volumes: {db: {}}
YAML
in_db() { shoal 1 exec blog_db.1 sh -c "$1"; }
write() { expect_within 60 in_db "busybox dd if=/dev/$1 of=/db/$2 bs=1M count=$3 conv=notrunc,fsync 2>/dev/null"; } # FROM FILE MIB
sums() { expect_within 60 in_db true >&2 && in_db 'cd /db; busybox md5sum *'; }
mark() { # VERSION: prints the time of its point
    VERSION=$1 expect_exit 0 shoal 1 stack deploy blog >&2
    api 1 GET /cluster/volumes/blog_db/points | jq -r '[.Points[] | select(.Marked)][-1].Since'
}
leave_free() { # MIB, on both disks
    local i
    for i in 1 2; do
        rm -f "$WORK/$i/state/ballast"
        sync -f "$WORK/$i/state"
        fallocate -l $(($(df --output=avail -m "$WORK/$i/state" | tail -n 1) - $1))M "$WORK/$i/state/ballast"
    done
}

VERSION=1 expect_exit 0 shoal 1 stack deploy blog
expect_volume 1 blog_db Mirror.Set.InSync=true
expect_within 60 has_points blog_db
write zero blank 4
first=$(mark 2)
good=$(sums)

say "-- the rubbish is larger than the free disk; a file of zeros gets them back"
write urandom blank 4
write urandom rubbish 100
bad=$(sums)
leave_free 80
expect_exit 0 shoal 1 volume rewind --yes --to "$first" blog_db
expect_prints "$good" sums
expect_exit 0 shoal 1 volume rewind --yes --undo blog_db
expect_prints "$bad" sums

say "-- the undo would take the disk below its reserve"
leave_free 160
second=$(mark 3)
write urandom rubbish 60
third=$(mark 4)
leave_free 80
expect_success 'gets the data' shoal 1 volume rewind --dry-run --to "$second" blog_db
expect_match 'warning: the rewind saves the current data of volume blog_db .* may leave node h[12] with less free space than its --disk-min-free'

say "-- the undo does not fit at all"
leave_free 50
expect_error 'rewind with --no-undo, which discards the present data' shoal 1 volume rewind --yes --to "$second" blog_db
expect_success 'all points after the target time are lost' shoal 1 volume rewind --yes --no-undo --to "$second" blog_db
expect_prints "$bad" sums
expect_error 'nothing to undo' shoal 1 volume rewind --yes --undo blog_db
api 1 GET /cluster/volumes/blog_db/points | holds "all(.Points[]; .Since != \"$third\")" || fail "a later point is still offered"

say "-- the mirror has the same, and the earlier point"
expect_exit 0 shoal 1 volume move blog_db "h$((3 - $(holder_of blog_db 1)))"
expect_prints "$bad" sums
expect_exit 0 shoal 1 volume rewind --yes --no-undo --to "$first" blog_db
expect_prints "$good" sums
expect_success 'has no errors' shoal 1 volume fsck blog_db

say "-- only a mirror can supply earlier points again"
plan() { shoal 1 volume rewind --dry-run --no-undo --to 0s blog_db 2>&1; }
[ "$(holder_of blog_db 1)" = 1 ] || expect_exit 0 shoal 1 volume move blog_db h1
expect_within 60 prints_no 'may also lose' plan
host_kill 2
expect_match_within 60 'may also lose points older than the target time' plan
say "a full disk refuses no rewind without a way out"
