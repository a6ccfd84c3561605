#!/usr/bin/env bash
# One key mirrors a stack's volumes. Its replicas share one directory, which grows by itself and survives its holder.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
for i in 1 2 3; do disk "$WORK/$i/state" 1G ext4; done # small, so that the volumes begin small
DAEMON_OPTIONS+=(--disk-min-free 10m)
cluster_up 3
make_small_image
cluster_join
cd "$WORK"

write_file() { # FIRST-LINE [FURTHER-SERVICE]
    cat >compose.yaml <<YAML
$1
x-idle: &idle {image: "web:1", command: [sleep, 1d], stop_signal: KILL}
services:
  web: {<<: *idle, volumes: ["uploads:/uploads"], deploy: {replicas: 3}}
  db: {<<: *idle, volumes: ["db:/db"]}
  ${2:-}
volumes: {uploads: {}, db: {}}
YAML
}
size_of() { shoal "$at" volume status --format json "blog_$1" | jq -e .Mirror.Set.Size; }
has_grown() { [ "$(size_of uploads)" -gt "$first_size" ]; }
all_read() { for slot in 1 2 3; do [ "$(shoal "$at" exec "blog_web.$slot" cat /uploads/photo)" = "$1" ] || return 1; done; }
at=1
expect_exit 0 shoal 1 image import image.tar web:1

say "-- what cannot survive is named before anything changes"
write_file ''
expect_success 'directory of its own for volume blog_uploads' shoal 1 stack diff blog
write_file 'x-shoal: {survive: true}' 'old: {<<: *idle, ports: ["80:80"], volumes: ["/srv:/srv", /x], deploy: {placement: {constraints: [node.hostname==h2]}}}'
expect_exit 0 shoal 1 stack diff blog
for warning in '/srv is outside the project' 'blog_old:/x is an anonymous volume, and is kept' 'loss of h2' 'no floating address'; do
    expect_match "$warning"
done
expect_absent blog shoal 1 service ls

say "-- the key brings running replicas to one directory, and gathers the volumes of a service that mounts both"
write_file ''
expect_exit 0 shoal 1 stack deploy blog
write_file 'x-shoal: {survive: true}' 'dump: {<<: *idle, volumes: ["uploads:/uploads:ro", "db:/db:ro"], depends_on: [web, db]}'
expect_exit 0 shoal 1 stack deploy blog
expect_match_within 30 'blog survives the loss of any one machine' shoal 1 survival blog
expect_error 'stack shop not found' shoal 1 survival shop
expect_exit 0 shoal 1 exec blog_web.1 sh -c 'echo data >/uploads/photo'
all_read data || fail "the replicas do not share their uploads"

say "-- a volume grows before it is full"
first_size=$(size_of uploads)
# Where a mounted file system cannot grow, the growth restarts the task, perhaps while it still writes.
expect_exit 0 shoal 1 exec -d blog_web.2 sh -c "head -c $((first_size * 6 / 10)) /dev/zero >/uploads/large"
expect_within 60 has_grown
expect_match_within 60 '^blog survives' shoal 1 survival
expect_within 60 all_read data
[ "$(size_of uploads)" = $((2 * first_size)) ] || fail "the volume has grown from $first_size to $(size_of uploads) bytes"

say "-- the loss of the holder costs what was foretold, and the next loss would cost more"
lost=$(holder_of blog_uploads "$at")
expect_success "h$lost +seconds +volume blog_.* fails over to h" shoal 1 survival
heir=$(sed -n "s/.* h$lost .* fails over to h//p" <<<"$OUT")
host_kill "$lost"
at=$heir
expect_within 60 running_off "$at" blog_web 3 "$lost"
expect_prints "$heir" holder_of blog_uploads "$at"
expect_within 30 all_read data
expect_error 'blog depends on a single machine' shoal "$at" survival
expect_match_within 30 '^error: stack blog would not survive the loss of' shoal "$at" doctor
say "the stack survives"
