#!/usr/bin/env bash
# A holder whose disk is low has given up its points, so only the mirror has them. They outlast the drain of the mirror's
# node: the next mirror gets them, and if that has no room either, the old mirror stays until it has.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
for i in 1 2 3 4; do disk "$WORK/$i/state" 600M ext4; done
DAEMON_OPTIONS+=(--disk-min-free 100m)
cluster_up 4
make_small_image
cluster_join 1
expect_exit 0 shoal 1 node update --availability drain h1 # the only manager gets no copy
cd "$WORK"
for i in 1 2 3 4; do expect_exit 0 shoal $i image import image.tar web:1; done
cat >compose.yaml <<'YAML'
services:
  db:
    image: web:1
    command: sleep 1d
    stop_signal: KILL
    volumes: ["db:/db"]
    deploy:
      labels: {shoal.volume.mirror: 64m, shoal.volume.rewind: 1h, shoal.volume.rewind-space: 300m, version: "${VERSION}"}
      update_config: {monitor: 1ms}
volumes: {db: {}}
YAML
in_db() { shoal 1 exec blog_db.1 sh -c "$1"; }
mirror_node() { synced_mirror_of blog_db 1; }
has_mirror_on() { [ "$(mirror_node)" = "$1" ]; }
rewrite() { in_db 'busybox dd if=/dev/urandom of=/db/table bs=1M count=24 conv=notrunc,fsync 2>/dev/null'; }
deploy() { VERSION=$1 expect_exit 0 shoal 1 stack deploy blog; }
sum_at() { shoal 1 volume extract --at "$1" blog_db /table 2>/dev/null | md5sum | cut -c 1-32; }
has_sum_at() { [ "$(sum_at "$1")" = "$2" ]; }
has_no_old_points() { [ -z "$(find "$(volumes_of "$1")/.mirrors" -name 'point-*' -size +20M)" ]; }
has_no_copy() { [ -z "$(ls "$(volumes_of "$1")/.mirrors")" ]; }
leave_free() { # HOST MIB
    sync -f "$WORK/$1/state"
    fallocate -l $(($(df --output=avail -m "$WORK/$1/state" | tail -n 1) - $2))M "$WORK/$1/state/ballast"
}

deploy 1
expect_within 60 mirror_node
expect_within 60 rewrite
good=$(in_db 'busybox md5sum /db/table' | cut -c 1-32)
deploy 2
before=$(api 1 GET /cluster/volumes/blog_db/points | jq -r '[.Points[] | select(.Marked)][-1].Since')
for version in 3 4 5; do
    expect_exit 0 rewrite
    deploy $version
done
holder=$(holder_of blog_db 1)
first=$(mirror_node)
second=$((9 - holder - first))

say "-- the holder gives up its points, and the mirror's node is drained"
leave_free "$holder" 10
expect_within 60 has_no_old_points "$holder"
expect_exit 0 shoal 1 node update --availability drain --wait "h$first"
expect_prints "$second" mirror_node
expect_within 60 has_no_copy "$first"

say "-- the next drain finds a node with room for the volume, but not for its points"
leave_free "$first" 200
expect_exit 0 shoal 1 node update --availability active "h$first"
expect_exit 0 shoal 1 node update --availability drain --wait "h$second"
expect_match "warning: the mirror of volume blog_db stays on h$second"
expect_prints "$second" mirror_node
shoal 1 doctor >doctor.txt || true
expect_exit 0 grep "the mirror of volume blog_db stays on the drained node h$second" doctor.txt

say "-- the drained node's daemon restarts"
daemon_restart "$second" TERM

say "-- so does the holder's, while the drained node's is stopped"
daemon_stop "$second" TERM
daemon_restart "$holder" TERM
expect_within 60 has_mirror_on "$first"
daemon_start "$second"
expect_within 120 has_mirror_on "$second"

say "-- the holder has room again"
rm "$WORK/$holder/state/ballast"
expect_within 240 has_no_copy "$second" # the next mirror first tries three times to fetch the points
expect_prints "$first" mirror_node
expect_within 60 has_sum_at "$before" "$good"
say "the points have outlasted both drains"
