#!/usr/bin/env bash
# Two large machines and a small third: volumes avoid the small one, leave it before they are full, and share the load again after a failover.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
for i in 1 2; do disk "$WORK/$i/state" 2G ext4; done
disk "$WORK/3/state" 300M ext4 # it takes one new volume, but no growth
DAEMON_OPTIONS+=(--disk-min-free 10m)
cluster_up 3
make_small_image
cluster_join
cd "$WORK"

cat >compose.yaml <<'YAML'
x-shoal: {survive: true}
services:
  db: {image: "web:1", command: [sleep, 1d], stop_signal: KILL, volumes: ["db:/db"]}
volumes: {db: {}}
YAML
mirror_field() { shoal 1 volume status --format json "$1" | jq -er ".Mirror.$2"; }
holders() { echo "$(holder_of blog_db 1) $(holder_of shop_db 1)" | tr ' ' '\n' | sort | xargs; }
avoids_small() { [ "$(mirror_field "$1" Set.Mirror.NodeID)" != "$small" ] && [ "$(mirror_field "$1" Set.InSync)" = true ]; }
has_grown() { [ "$(mirror_field blog_db Set.Size)" -gt "$first_size" ]; }
small=$(shoal 1 node inspect --format json h3 | jq -r 'if type == "array" then .[0] else . end | .ID')
expect_exit 0 shoal 1 image import image.tar web:1

say "-- the stacks are spread over the large machines"
expect_exit 0 shoal 1 stack deploy blog
expect_exit 0 shoal 1 stack deploy shop
expect_prints '1 2' holders
expect_within 60 avoids_small blog_db
expect_within 60 avoids_small shop_db

say "-- one command gives the load back, and a window does so unasked"
expect_exit 0 shoal 1 update --rebalance-delay 1s
expect_success 'no volume was moved' shoal 1 volume rebalance
for volume in blog_db shop_db; do expect_exit 0 shoal 1 volume move $volume h1; done
expect_match_within 60 'note: node h1 holds 2 of the mirrored volumes and node h2 holds 0' shoal 1 doctor
expect_exit 0 shoal 1 volume rebalance
expect_prints '1 2' holders
for volume in blog_db shop_db; do expect_exit 0 shoal 1 volume move $volume h1; done
expect_error 'must be a crontab.5. schedule' shoal 1 update --rebalance-window soon
expect_exit 0 shoal 1 update --rebalance-window '* * * * *'
expect_match_within 60 '^1 2$' holders
expect_exit 0 shoal 1 update --rebalance-window ''

say "-- a mirror on the small machine leaves it when the volume has to grow"
expect_exit 0 shoal 1 volume mirror blog_db h3
first_size=$(mirror_field blog_db Set.Size)
expect_running 1 blog_db 1
expect_exit 0 shoal 1 exec -d blog_db.1 sh -c "head -c $((first_size * 6 / 10)) /dev/zero >/db/large"
expect_within 90 avoids_small blog_db
expect_within 90 has_grown
say "the volumes follow the machines"
