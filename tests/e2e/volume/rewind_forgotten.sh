#!/usr/bin/env bash
# A rewind is interrupted, and the managers know nothing of it, as after their restore from a backup. No task may see the mixed image.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
need strace
DAEMON_OPTIONS+=(--disk-min-free 10m)
cluster_up 3
make_small_image
cluster_join 1
cd "$WORK"
expect_exit 0 shoal 1 image import image.tar web:1

deploy() { # REPLICAS: each deploy takes a point
    cat >compose.yaml <<YAML
services:
  db:
    image: web:1
    command: sleep 1d
    stop_signal: KILL
    volumes: ["db:/db"]
    deploy:
      replicas: $1
      labels: {shoal.volume.mirror: 64m, shoal.volume.rewind: 1h}
      placement: {constraints: [node.role==worker]}
      update_config: {monitor: 1ms}
volumes: {db: {}}
YAML
    expect_exit 0 shoal 1 stack deploy blog
}
in_db() { shoal 1 exec blog_db.1 sh -c "$1"; }
set_table() { expect_within 60 in_db "echo $1 >/db/table; busybox sync /db/table"; }
on_holder() { nsenter -t "$(cat "$WORK/$holder/mounts.pid")" -m -n "$@"; }
newest_point() { # its first time, from the header of its file
    od -An -j 16 -N 8 --endian=big -t d8 "$(printf '%s\n' "$copy"/point-[1-9]* | sort -V | tail -n 1)" | tr -d ' '
}
# A point is taken when a minute begins. One that came between newest_point and the rewind would make the rewind do nothing.
is_between_points() {
    local second
    second=$(date +%-S)
    [ "$second" -ge 5 ] && [ "$second" -lt 50 ]
}

deploy 1
expect_within 60 has_points blog_db
expect_volume 1 blog_db Mirror.Set.InSync=true
holder=$(holder_of blog_db 1)
copy=$(echo "$(volumes_of "$holder")"/.mirrors/*)
set_table old
deploy 0
target=$(newest_point)
deploy 1
set_table present
deploy 0

say "-- the rewind dies before its last write, and then its holder"
for i in 1 "$holder"; do daemon_stop "$i"; done
expect_exit 0 on_holder "$SHOAL-mirror" unmount "$copy" "$(volumes_of "$holder")/blog_db/_data" "$WORK/$holder/run/runtime/ns/mnt"
expect_within 30 is_between_points
expect_exit 137 on_holder strace -qq -e trace=fsync -e inject=fsync:signal=KILL:when=3 \
    "$SHOAL-mirror" rewind "$copy" "$target" "$(newest_point)" 64000000 64000000
other=$((5 - holder))
expect_within 30 grep -qa -m 1 '^shoal rewinding' "$(volumes_of "$other")"/.mirrors/*/image
host_kill "$holder"

say "-- the mirror takes over with the state from before the rewind"
daemon_start 1
# Without a pin, the undo point would now be too old to keep.
expect_within 30 shoal 1 service update -d --volume-rewind 1s blog_db
keep_is() { api 1 GET /cluster/volumes/blog_db | holds ".Mirror.Points.Keep == $1"; }
expect_within 30 keep_is 1000000000
expect_within 30 shoal 1 volume points --free blog_db
expect_within 30 shoal 1 service scale -d blog_db=1
expect_within 120 running_off 1 blog_db 1 "$holder"
expect_prints present in_db 'cat /db/table'
expect_success 'has no errors' shoal 1 volume fsck blog_db
