#!/usr/bin/env bash
# A volume takes a point each minute without being asked, and each point has the data of its time.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
scale_timers 5
for i in 1 2; do disk "$WORK/$i/state" 1G ext4; done
DAEMON_OPTIONS+=(--disk-min-free 10m)
cluster_up 2
make_small_image
cluster_join
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
cat >"$WORK/compose.yaml" <<'YAML'
x-shoal: {survive: true}
services:
  db: {image: 'web:1', stop_signal: KILL, command: [sleep, 1d], volumes: ['data:/data'], deploy: {update_config: {monitor: 1s}}}
volumes: {data: {}}
YAML
expect_exit 0 shoal 1 stack deploy -c "$WORK/compose.yaml" app
expect_within 60 has_points app_data
expect_settled

points() { api 1 GET /cluster/volumes/app_data/points 2>/dev/null; }
# Times of the API sort as text only when their fractions are equally long, so whole seconds are compared.
point_after() { points | jq -er --arg time "${1:0:19}" '[.Points[] | select((.Marked | not) and .Since[:19] > $time)][0].Since'; }
declare -A time_of
for text in one two three; do
    # A volume that is not written keeps its one point, so the wait goes on writing to another file.
    expect_exit 0 shoal 1 exec app_db.1 sh -c "echo $text >/data/file; busybox sync /data/file"
    written=$(points | jq -r .Now)
    has_new_point() { shoal 1 exec app_db.1 sh -c 'echo >>/data/other; busybox sync /data/other' && point_after "$written"; }
    expect_within 40 has_new_point
    time_of[$text]=$(point_after "$written")
done
for text in one two three; do
    expect_prints $text shoal 2 volume extract --at "${time_of[$text]}" app_data /file
done
