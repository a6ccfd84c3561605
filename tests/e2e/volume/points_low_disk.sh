#!/usr/bin/env bash
# When a disk reaches --disk-min-free, the oldest points of a volume are deleted, and its data stays.
# A clone does not get that far, and the end of a mirror may use the space of the points.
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
leave_free() { # MIB, on the holder
    local ballast=$WORK/$holder/state/ballast
    rm -f "$ballast"
    sync -f "$WORK/$holder/state"
    fallocate -l $(($(df --output=avail -B1 "$WORK/$holder/state" | tail -n 1) - $1 * 1024 * 1024)) "$ballast"
}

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
leave_free 50
expect_within 60 test ! -e "$oldest"
expect_prints 3 in_db 'cat /db/table'

say "-- a copy of a point stops short of the reserve"
make_room 1 leave_free 500
for days in 4 5; do
    expect_within 60 in_db 'busybox dd if=/dev/urandom of=/db/large bs=1M count=30 conv=notrunc,fsync'
    expect_within 60 has_points blog_db
    DAYS=$days expect_exit 0 shoal 1 stack deploy blog
done
leave_free 145
expect_error '[Nn]o space' shoal 1 stack clone blog copy

say "-- the plain files get the space of the points if they need it"
expect_exit 0 shoal 1 stack rm blog
leave_free 120
expect_success 'is a plain volume' shoal 1 volume mirror --off blog_db
expect_prints 3 cat "$(volumes_of "$holder")/blog_db/_data/table"
say "the points have made room"
