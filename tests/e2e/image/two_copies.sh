#!/usr/bin/env bash
# An image that no registry has is kept on two nodes, and no node goes with the last copy.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_image.sh

need jq
# shellcheck disable=SC2034 # lib_cluster.sh uses it
DAEMON_OPTIONS=(--image-min-age 1s --image-max-age 1s)
cluster_up 3
cluster_join 1
has() { shoal "$1" image inspect "$2" >/dev/null 2>&1; } # HOST IMAGE
lacks() { shoal "$1" image inspect "$2" 2>&1 | grep -qi 'no such image'; }
set_availability() { expect_exit 0 shoal 1 node update --availability "$@"; }
image_of() { shoal 1 service inspect "$1" | jq -r '.[0].Spec.TaskTemplate.ContainerSpec.Image'; }

say "-- while no other node can take the image, its node cannot go"
for i in 1 2; do set_availability drain "h$i"; done
shell_tar | shoal 3 image import - localhost/job:1 >/dev/null
expect_exit 0 shoal 1 service create --name job --replicas 0 localhost/job:1 sleep 1d
job=$(image_of job)
drain_fails() { shoal 1 node update --availability drain --wait h3 2>&1 | grep -q 'h3 has the last copy of image localhost/job:1.* no other node'; }
expect_within 60 drain_fails # once h3 has reported the image
expect_error 'h3 has the last copy of image localhost/job:1.*which service job needs.*--force' shoal 3 leave
daemon_stop 3 KILL
expect_within 60 node_is 1 3 down
expect_error 'h3 has the last copy of image localhost/job:1.*bring the node back.*--force' shoal 1 node rm h3
daemon_start 3
expect_within 60 node_is 1 3 ready

say "-- a second node fetches the image without its tag, and again after a removal"
for i in 3 2; do set_availability active "h$i"; done
expect_within 60 has 2 "$job"
expect_exit 0 lacks 2 localhost/job:1
expect_exit 0 shoal 2 image rm "$job"
expect_within 60 has 2 "$job"

say "-- it does not count as unused, unlike a newer copy that nothing needs"
echo unused >"$WORK/name"
tar -C "$WORK" -c name | shoal 3 image import - localhost/unused:1 >/dev/null
expect_exit 0 shoal 2 image pull localhost/unused:1
expect_within 60 grep -q 'removed unused image localhost/unused' "$WORK/2/log"
expect_absent 'removed unused image localhost/job' cat "$WORK/2/log"

say "-- a drain ends when another node has the tag too"
set_availability drain --wait h3
expect_exit 0 has 2 localhost/job:1
expect_exit 0 shoal 3 leave
expect_within 60 shoal 1 node rm h3

say "-- the base of a built image is kept too"
set_availability active h1
expect_within 60 has 1 "$job"
mkdir "$WORK/app"
tar -C "$WORK" -c name | shoal 1 image import - localhost/base:1 >/dev/null
base=$(shoal 1 image inspect localhost/base:1 | jq -r .Id)
printf 'FROM localhost/base:1\nCOPY Dockerfile /\n' >"$WORK/app/Dockerfile"
echo 'services: { web: { build: ., command: [none], deploy: { replicas: 0 } } }' >"$WORK/app/compose.yaml"
expect_exit 0 shoal 1 stack deploy -c "$WORK/app/compose.yaml" app
expect_within 60 has 2 "$base"
expect_exit 0 shoal 2 image prune --all
expect_absent "$base" echo "$OUT"

say "-- a copy goes when nothing needs it"
expect_exit 0 shoal 1 stack rm app
expect_within 60 lacks 2 "$base"
say "ok"
