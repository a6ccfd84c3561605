#!/usr/bin/env bash
# A new service with `image` and `build` is built if its registry lacks the image, and not while that registry is away.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_image.sh

need jq python3
# shellcheck disable=SC2034 # lib_cluster.sh uses it
DAEMON_OPTIONS=(--registries "$WORK/registries.json")
cluster_up 2
cluster_join 1
expect_store 1
expect_store 2
start_registry
set_tag released "$(add_image "$ARCH" "$(echo 1 | file_layer version)")"
mkdir "$WORK/app"
cat >"$WORK/app/compose.yaml" <<END
services:
  web: { image: "$REGISTRY/web:\$TAG", build: { dockerfile_inline: FROM scratch } }
END
plan() { TAG=$1 shoal 1 stack diff -c "$WORK/app/compose.yaml" 2>&1; }

say "-- the registry answers"
expect_success 'app_web is not built' plan released
expect_success '^app_web: would be built' plan next

say "-- it is away, and only a worker has pulled one of the images"
expect_exit 0 shoal 2 image pull "$REGISTRY/web:released"
kill "$REGISTRY_PID"
wait "$REGISTRY_PID" || true
expect_within 60 prints_no 'cannot check' plan released # once the manager knows that worker
expect_success 'app_web is not built' plan released
expect_success 'app_web is not built' plan next
expect_match "cannot check whether $REGISTRY/web:next exists"
say "ok"
