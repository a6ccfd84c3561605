#!/usr/bin/env bash
# A stack with the key keeps its host names and the volumes of its images, however a new image comes, and when a machine is lost.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_image.sh
. ../lib_volume.sh

needs_mirrors
need jq python3 openssl
for i in 1 2 3; do disk "$WORK/$i/state" 2G ext4; done # small, so that the volumes are small
DAEMON_OPTIONS+=(--disk-min-free 10m --registries "$WORK/registries.json")
cluster_up 3
start_registry
cluster_join
cd "$WORK"
jq -n --arg r "$REGISTRY" '{auths: {($r): {auth: ("ann:word" | @base64)}}}' >config.json
export DOCKER_CONFIG=$WORK
BASE=$(shell_layer) at=1
push() { # TAG VOLUME..: an index, as most registries have
    local config
    config=$(jq -n '{Volumes: ($ARGS.positional | map({(.): {}}) | add)}' --args "${@:2}")
    set_tag "$1" "$(add_index "$(CONFIG=$config add_image "$ARCH" "$BASE")")"
}
write_file() { # TAG [SETTINGS]
    cat >compose.yaml <<YAML
x-shoal: {survive: true}
services:
  db:
    image: $REGISTRY/followed:$1
    command: sh -c 'mkdir -p /data/\$\$(cat /etc/hostname); exec httpd -f'
    stop_signal: KILL
    healthcheck: {test: wget -O /dev/null http://db/etc/passwd, interval: 1s, timeout: 30s, retries: 100}
    x-shoal: {${2:-}}
  prepare: {image: "$REGISTRY/followed:plain", command: ls, deploy: {update_config: {monitor: 100ms}}}
YAML
}
deploy() { shoal "$at" stack deploy --with-registry-auth my_shop; }
in_db() { shoal "$at" exec "my_shop_db.$1" sh -c "$2"; } # SLOT COMMAND
write() { expect_within 90 in_db "$1" "echo $3 >$2/file && busybox sync $2/file $2 $2/.."; } # SLOT FOLDER TEXT
has_file() { [ "$(in_db "$1" "cat $2/file")" = "$3" ]; }
has_mounts() { [ "$(api "$at" GET /services/my_shop_db | jq -r '.Spec.TaskTemplate.ContainerSpec.Mounts | map(.Target) | join(" ")')" = "$1" ]; }
is_deployed() { api 1 GET /stacks/my_shop | holds '.Revisions[-1].State == "done"'; }

say "-- the first deploy names the volume, and waits neither for a service that has ended nor for its own name"
push plain
push 1 data/
write_file 1
expect_success '\+ path my_shop_db:/data is declared as a VOLUME by the image, and is kept in the volume my_shop_db-data_volume' deploy
expect_prints 'no changes' shoal 1 stack diff --with-registry-auth my_shop
write 1 /data/my-shop-db-1 one

say "-- a new image that moves the volume needs an option, and a rollback returns to it"
push 2 /moved
write_file 2
expect_success '\- path my_shop_db:/data is no longer .* my_shop_db-data_volume' shoal 1 stack diff --with-registry-auth my_shop
expect_error 'declares /moved instead of the VOLUME /data.*--start-empty my_shop_db' deploy
expect_error 'declares /moved instead of the VOLUME /data' shoal 1 service update my_shop_db --image "$REGISTRY/followed:2"
expect_exit 0 has_mounts /data
expect_exit 0 shoal 1 stack deploy --with-registry-auth --start-empty my_shop_db my_shop
expect_exit 0 has_mounts /moved
expect_exit 0 shoal 1 stack rollback --with-registry-auth my_shop
expect_exit 0 has_mounts /data
expect_within 60 has_file 1 /data/my-shop-db-1 one
expect_success 'cannot find out which volumes the image .*:missing' shoal 1 service update -d my_shop_db --image "$REGISTRY/followed:missing"
expect_exit 0 has_mounts /data
expect_exit 0 shoal 1 service rollback my_shop_db

say "-- a followed tag adds one"
write_file 1 'follow: 1s'
expect_exit 0 deploy
push 1 /data /added
expect_within 90 has_mounts '/data /added'
expect_within 120 is_deployed
expect_prints 'no changes' shoal 1 stack diff --with-registry-auth my_shop
write 1 /added two

say "-- a second replica gets volumes of its own"
expect_exit 0 shoal 1 service scale my_shop_db=2
write 2 /data/my-shop-db-2 three
expect_prints my-shop-db-2 in_db 2 'ls /data'

say "-- all of it outlives a machine"
expect_within 120 survives 1 my_shop
lost=$(holder_of my_shop_db-data_volume 1)
host_kill "$lost"
at=$((lost % 3 + 1))
expect_within 120 running_off "$at" my_shop_db 2 "$lost"
expect_prints my-shop-db-1 in_db 1 'cat /etc/hostname'
expect_exit 0 has_file 1 /data/my-shop-db-1 one
expect_exit 0 has_file 1 /added two
expect_exit 0 has_file 2 /data/my-shop-db-2 three
say "the stack has kept its names and volumes"
