#!/usr/bin/env bash
# When a disk reaches --disk-min-free, the oldest points of a volume are deleted, and its data stays.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
for i in 1 2; do disk "$WORK/$i/state" 1G ext4; done
DAEMON_OPTIONS+=(--disk-min-free 100m)
cluster_up 2
make_small_image
cluster_join 1
cd "$WORK"
for i in 1 2; do expect_exit 0 shoal $i image import image.tar web:1; done
cat >compose.yaml <<'YAML'
services:
  db:
    image: web:1
    command: sleep ${DAYS}d
    stop_signal: KILL
    volumes: ["db:/db"]
    deploy:
      labels: {shoal.volume.mirror: 64m, shoal.volume.rewind: 1h}
      update_config: {monitor: 1ms}
volumes: {db: {}}
YAML
in_db() { shoal 1 exec blog_db.1 sh -c "$1"; }

for days in 1 2 3; do # each deploy takes a point
    DAYS=$days expect_exit 0 shoal 1 stack deploy blog
    expect_within 60 has_points blog_db
    expect_within 60 in_db "echo $days >/db/table; busybox sync /db/table"
done
holder=$(holder_of blog_db 1)
points=("$(volumes_of "$holder")"/.mirrors/*/point-[1-9]*)
oldest=$(printf '%s\n' "${points[@]}" | sort -V | head -n 1)
[ ${#points[@]} -ge 2 ] || fail "the volume has only ${points[*]}"

say "-- 50 MiB stay free"
free=$(df --output=avail -B1 "$WORK/$holder/state" | tail -n 1)
fallocate -l $((free - 50 * 1024 * 1024)) "$WORK/$holder/state/ballast"
expect_within 60 test ! -e "$oldest"
expect_prints 3 in_db 'cat /db/table'
say "the points have made room"
