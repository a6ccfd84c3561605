#!/usr/bin/env bash
# The points belong to the volume: they outlast a migration that rewrites it again and again, the drain of each node, and
# damage to one copy. They take a share of the free disk, and give it back for a growth.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
for i in 1 2 3; do disk "$WORK/$i/state" 600M ext4; done
DAEMON_OPTIONS+=(--disk-min-free 20m)
cluster_up 3
make_small_image
cluster_join 1
cd "$WORK"
for i in 1 2 3; do expect_exit 0 shoal $i image import image.tar web:1; done
cat >compose.yaml <<'YAML'
services:
  db:
    image: web:1
    command: sleep 1d
    stop_signal: KILL
    volumes: ["db:/db"]
    deploy:
      labels: {shoal.volume.mirror: 32m, shoal.volume.rewind: 1h, version: "${VERSION}"}
      update_config: {monitor: 1ms}
volumes: {db: {}}
YAML
in_db() { shoal 1 exec blog_db.1 sh -c "$1"; }
mirror_node() { synced_mirror_of blog_db 1; }
rewrite() { in_db 'busybox dd if=/dev/urandom of=/db/table bs=1M count=16 conv=notrunc,fsync 2>/dev/null'; }
deploy() { VERSION=$1 expect_exit 0 shoal 1 stack deploy blog; }
sum_at() { shoal 1 volume extract --at "$1" blog_db /table 2>/dev/null | md5sum | cut -c 1-32; }
newest_mark() { api 1 GET /cluster/volumes/blog_db/points | jq -r '[.Points[] | select(.Marked)][-1].Since'; }
points_kb() { du -ck "$(volumes_of "$1")"/.mirrors/*/point-* | awk 'END { print $1 }'; }

deploy 1
expect_within 60 mirror_node
expect_within 60 rewrite
good=$(in_db 'busybox md5sum /db/table' | cut -c 1-32)
deploy 2
before=$(newest_mark)

say "-- the points take more than the volume's size"
for version in 3 4 5; do
    expect_exit 0 rewrite
    deploy $version
done
[ "$(points_kb "$(holder_of blog_db 1)")" -gt 48000 ] || fail "the points were not given a share of the disk"
expect_prints "$good" sum_at "$before"

say "-- both nodes are drained"
for node in "$(holder_of blog_db 1)" "$(mirror_node)"; do
    expect_exit 0 shoal 1 node update --availability drain --wait "h$node"
    expect_exit 0 shoal 1 node update --availability active "h$node"
    expect_within 60 mirror_node
done
expect_prints "$good" sum_at "$before"

say "-- a byte of the holder's largest file rots"
holder=$(holder_of blog_db 1)
file=$(find "$(volumes_of "$holder")"/.mirrors -name 'point-*' -printf '%s %p\n' | sort -n | sed -n '$s/^[0-9]* //p')
printf 'rotten' | dd of="$file" bs=1 seek=100000 conv=notrunc status=none
expect_error '^shoal: volume blog_db: a file that stores the volume.s points is damaged' shoal 1 volume extract --at "$before" blog_db /table -o table
expect_exit 0 shoal 1 volume verify blog_db
expect_match 'damaged points were replaced'
expect_prints "$good" sum_at "$before"

say "-- a growth needs the space of the points"
mirror=$(mirror_node)
free=$(df --output=avail -m "$WORK/$mirror/state" | tail -n 1)
fallocate -l $((free - 20 - 80))M "$WORK/$mirror/state/ballast"
expect_exit 0 shoal 1 volume mirror --size 120m blog_db
[ "$(points_kb "$mirror")" -lt 48000 ] || fail "the points have not made room"
say "the points follow the volume"
