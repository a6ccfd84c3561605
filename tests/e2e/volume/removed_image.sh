#!/usr/bin/env bash
# A removed mirrored volume whose files cannot be copied out is listed as its image, and can be deleted or brought back.
# shellcheck disable=SC2016 # the messages quote commands
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
scale_timers 10
disk "$WORK/1/state" 1G ext4
DAEMON_OPTIONS+=(--disk-min-free 50m)
cluster_up 1
make_small_image
cluster_join 1
cd "$WORK"
expect_exit 0 shoal 1 image import image.tar web:1
cat >compose.yaml <<YAML
x-shoal: {survive: true}
services:
  db:
    image: web:1
    stop_signal: KILL
    command: [sleep, 1d]
    volumes: ["data:/data", "junk:/junk"]
    deploy: {update_config: {monitor: 100ms}}
volumes: {data: {}, junk: {}}
YAML
expect_exit 0 shoal 1 stack deploy shop
for name in data junk; do
    expect_within 60 has_points shop_$name
    expect_within 60 shoal 1 exec shop_db.1 sh -c "busybox dd if=/dev/urandom of=/$name/large bs=1M count=40 conv=fsync"
done
sum=$(shoal 1 exec shop_db.1 busybox md5sum /data/large | cut -c 1-32)
expect_exit 0 shoal 1 stack rm shop
has_no_containers() { [ -z "$(shoal 1 container ls -aq)" ]; }
expect_within 60 has_no_containers
sync -f "$WORK/1/state"
fallocate -l $(($(df -m --output=avail "$WORK/1/state" | tail -n 1) - 75))M "$WORK/1/state/filler"

# Sets $aside to the volume that the removal has named.
remove() { # VOLUME
    expect_success 'copying waits for free space' shoal 1 volume rm "$1"
    aside=$(sed -n 's/.*`shoal volume adopt \([^`]*\)`\. To delete it now.*/\1/p' <<<"$OUT$ERR")
    expect_within 30 is_listed '.InImage and .Size > 40000000'
}
is_listed() { api 1 GET /cluster/volumes | holds "any(.Name == \"$aside\" and ($1))"; }

say "-- it is listed with its size, keeps its points, and is not taken for an empty volume"
remove shop_junk
junk=$aside junk_image=$(realpath "$(volumes_of 1)/$aside/mirrored")
remove shop_data
expect_match_within 30 '^point-' ls "$(volumes_of 1)/$aside/mirrored/"
expect_match_within 30 "$aside.* still in the volume's disk image" shoal 1 doctor
expect_error 'still in the disk image' shoal 1 volume adopt "$aside"
expect_error 'still in the disk image' shoal 1 container run --rm -v "$aside:/data" web:1 true
expect_success 'holds the data of a removed volume' shoal 1 volume prune --all

say "-- it outlasts a restart"
daemon_stop 1
daemon_start 1
expect_within 60 is_listed .InImage

say "-- a second removal deletes the image, whose room lets the other volume come back"
expect_exit 0 shoal 1 volume rm "$junk"
expect_within 60 test ! -e "$junk_image"
expect_within 60 is_listed '.InImage | not'
expect_exit 0 has_no_images 1
expect_absent shop_junk ls "$(volumes_of 1)"
expect_exit 0 shoal 1 volume adopt "$aside"
expect_success "^$sum " md5sum "$(volumes_of 1)/shop_data/_data/large"
say "the removed volumes were listed, and one came back"
