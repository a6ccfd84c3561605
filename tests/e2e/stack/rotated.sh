#!/usr/bin/env bash
# A deploy leaves a rotated secret or config alone until its file changes.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

cluster_up 1
make_small_image
cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
cd "$WORK"

cat >compose.yaml <<'FILE'
name: shop
services:
  web:
    image: web:1
    stop_signal: KILL
    command: sleep 1d
    environment: {LEVEL: "${LEVEL:-0}"}
    secrets: [key]
    configs: [page]
    deploy: {update_config: {monitor: 100ms}}
secrets: {key: {file: key}}
configs: {page: {file: page}}
FILE
write() { echo "$1" | tee key >page; }
rotate() { # TEXT [SUFFIX]
    expect_exit 0 shoal 1 secret update "shop_key${2:-}" <<<"$1"
    expect_exit 0 shoal 1 config update "shop_page${2:-}" <<<"$1"
}
deploy_gives() { # TEXT: each deploy replaces the task
    export LEVEL=$((${LEVEL:-0} + 1))
    expect_exit 0 shoal 1 stack deploy
    expect_prints "$1"$'\n'"$1" shoal 1 exec shop_web.1 cat /run/secrets/key /page
}

say "-- an unchanged file"
write a
deploy_gives a
rotate b
expect_exit 0 shoal 1 stack diff --exit-code
deploy_gives b
expect_absent '[Dd]igest' shoal 1 secret inspect shop_key

say "-- a diff of another checkout records nothing, and a deploy does"
write b
expect_exit 0 shoal 1 stack diff --exit-code
write a
deploy_gives b
write b
deploy_gives b
rotate c
deploy_gives c

say "-- a changed file wins, also if it returns to what an earlier version was made from"
write d
deploy_gives d
expect_error 'shop_key is an old version; update shop_key.2 instead' shoal 1 secret update shop_key <<<e
rotate e .2
deploy_gives e
write b
deploy_gives b
