#!/usr/bin/env bash
# An update's image is fetched by all nodes at once, before any task stops. The registry holds a layer back.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_image.sh

need jq openssl python3
# shellcheck disable=SC2034 # lib_cluster.sh uses it
DAEMON_OPTIONS=(--registries "$WORK/registries.json")
cluster_up 2
cluster_join 1
expect_store 1
start_registry
shell=$(shell_layer)
tasks() { api 1 GET /tasks 2>/dev/null | jq -r '.[] | select(.DesiredState != "shutdown") | .ID + " " + .Status.State' | sort; }
expect_old_tasks() { [ "$(tasks)" = "$old" ] || fail "$1: $(shoal 1 service ps app)"; }
hold_file() { echo "$LAYOUT/hold/$(digest_of "$1" | cut -d : -f 2)"; } # LAYER

set_tag 1 "$(add_image "$ARCH" "$shell" "$(file_layer version <<<one)")"
expect_exit 0 shoal 1 service create --name app --replicas 2 --stop-signal KILL --update-monitor 1ms "$REGISTRY/held:1" sleep 1d
old=$(tasks)

say "-- an image that cannot be fetched pauses the update, and costs no task"
layer=$(file_layer version <<<lost)
set_tag lost "$(add_image "$ARCH" "$shell" "$layer")"
rm "$LAYOUT/blobs/$(digest_of "$layer" | tr : /)"
expect_error 'the change is paused.*No such image' shoal 1 service update --image "$REGISTRY/held:lost" app
expect_why app 'h[12] cannot fetch the new image: No such image'
expect_task_error app 'No such image'
expect_old_tasks "a task was replaced without its image"

say "-- both nodes ask for the layer, though tasks are updated one at a time; until they have it, none stops"
layer=$(file_layer version <<<two)
set_tag 2 "$(add_image "$ARCH" "$shell" "$layer")"
mkdir "$LAYOUT/hold"
touch "$(hold_file "$layer")"
expect_exit 0 shoal 1 service update --detach --update-delay 1h --image "$REGISTRY/held:2" app
for i in 1 2; do expect_within 60 test -e "$(hold_file "$layer").$(address "$i")"; done
expect_why app 'h[12] is fetching the new image'
expect_old_tasks "a task was replaced during the fetch"
rm "$(hold_file "$layer")"

say "-- the node whose turn is later keeps the image, while it removes a newer unused one"
has_image() { shoal "$1" image inspect "$REGISTRY/held@$(cat "$LAYOUT/tags/$2")"; } # HOST TAG
later=$(shoal 1 service ps app --format json | jq -r 'select(.NAME == "app.2" and .DESIRED == "running").NODE[1:]')
expect_within 60 has_image "$later" 2
set_tag unused "$(add_image "$ARCH" "$(file_layer version <<<unused)")"
expect_exit 0 shoal "$later" image pull "$REGISTRY/held:unused"
daemon_restart "$later" TERM --image-min-age 1s --image-max-age 1s
expect_within 60 grep -q "removed unused image .*$(cat "$LAYOUT/tags/unused")" "$WORK/$later/log"
expect_absent "removed unused image .*$(cat "$LAYOUT/tags/2")" cat "$WORK/$later/log"
expect_within 60 shoal 1 service update --detach --update-delay 0s app
expect_tasks_print app 2 two cat /version
say "ok"
