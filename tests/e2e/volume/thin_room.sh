#!/usr/bin/env bash
# A thin volume has no space of its own. Its conversion and its rewind are refused before they fill the disk.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
need jq
for i in 1 2; do disk "$WORK/$i/state" 5G ext4; done
rsync_holds_if "echo \$\$ >'$WORK/rsync.pid'"
DAEMON_OPTIONS+=(--disk-min-free 60m)
cluster_up 2
make_small_image
cluster_join 1
cd "$WORK"
for i in 1 2; do expect_exit 0 shoal $i image import image.tar web:1; done
cat >compose.yaml <<'YAML'
x-shoal: {survive: "${SURVIVE:-true}"}
services:
  db:
    image: web:1
    command: sleep ${DAYS}d
    stop_signal: KILL
    volumes: ["db:/db"]
    deploy: {update_config: {monitor: 1ms}, labels: {shoal.volume.rewind-space: 1g}}
volumes: {db: {}}
YAML
in_db() { shoal 1 exec blog_db.1 sh -c "$1"; }
sum_of_photo() { in_db 'busybox md5sum </db/photo'; }
free_in() { df -m --output=avail "$1" | tail -n 1; }
leave_free() { fallocate -l $(($(free_in "$holder/state") - $1))M "$holder/state/ballast"; } # MIB
image_takes_under() { [ "$(du -m "$(volumes_of "$holder")"/.mirrors/*/image | cut -f 1)" -lt "$1" ]; }
rsync_may_write_under() { [ "$(nsenter -m -t "$(cat rsync.pid)" df -m --output=avail "$(volumes_of "$holder")"/.mirrors/*/ | tail -n 1)" -lt "$1" ]; }

SURVIVE=false DAYS=1 expect_exit 0 shoal 1 stack deploy blog
expect_exit 0 in_db 'busybox dd if=/dev/urandom of=/db/photo bs=1M count=200 conv=fsync'
photo=$(sum_of_photo) holder=$(holder_of blog_db 1)

say "-- a conversion gets only the room that others leave it meanwhile"
: >hold
DAYS=1 expect_exit 0 shoal 1 stack deploy -d blog
expect_within 60 test -e held
leave_free 160
expect_within 30 rsync_may_write_under 101
rm hold
expect_error 'its disk has no room to copy the files' shoal 1 operation wait deploy:blog
expect_within 60 prints_match "$photo" sum_of_photo
rm "$holder/state/ballast"
leave_free 30 # only the end of a full disk shows that the manager knows of the room
make_room 1 rm "$holder/state/ballast"
DAYS=1 expect_exit 0 shoal 1 stack deploy blog
expect_volume 1 blog_db Mirror.Set.InSync=true Mirror.Mounted=true "Node=h$holder"

say "-- a rewind that lacks the room for deleted files writes nothing"
expect_within 60 has_points blog_db
DAYS=2 expect_exit 0 shoal 1 stack deploy blog
with_photo=$(api 1 GET /cluster/volumes/blog_db/points | jq -r '[.Points[] | select(.Marked)][-1].Since')
expect_exit 0 in_db 'rm /db/photo; echo kept >/db/later'
expect_within 60 image_takes_under 40
leave_free 80
expect_error 'bringing the deleted files back takes' shoal 1 volume rewind --yes --no-undo --to "$with_photo" blog_db
expect_match_within 60 '^kept$' in_db 'cat /db/later'
rm "$holder/state/ballast"
expect_exit 0 shoal 1 volume rewind --yes --no-undo --to "$with_photo" blog_db
expect_prints "$photo" sum_of_photo
say "both were refused, and then worked"
