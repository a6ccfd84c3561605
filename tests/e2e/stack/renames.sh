#!/usr/bin/env bash
# Neither a renamed service nor a standalone copy of a task writes beside the original.
# shellcheck disable=SC2016 # the containers expand
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_image.sh

need jq python3
# shellcheck disable=SC2034 # lib_cluster.sh uses it
DAEMON_OPTIONS=(--registries "$WORK/registries.json")
cluster_up 1
make_small_image
cluster_join
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1

deploy_as() { # SERVICE [FURTHER SERVICE]: it logs its name, also while it is being stopped
    shoal 1 stack deploy -c - shop <<YAML
x-box: &box {image: "web:1", stop_grace_period: 1s, deploy: {update_config: {monitor: 100ms}}}
services:
  $1: {<<: *box, hostname: $1, volumes: ["rows:/d"], command: [sh, -c, "while hostname >>/d/log; do sleep 0.1; done"]}
  ${2:-}
volumes: {rows: {}}
YAML
}
writers() { uniq "$WORK/1/state/runtime/volumes/shop_rows/_data/log" | xargs; }

expect_exit 0 deploy_as db 'other: {<<: *box, command: [sleep, 1d], volumes: ["rows:/d"]}'
expect_exit 0 shoal 1 config create --label com.docker.stack.namespace=shop unused - <<<text
other=$(rows 1 shop_other)

say "-- the former self goes first, and nothing else is pruned"
expect_success 'shop_postgres takes the place of shop_db' deploy_as postgres
expect_match 'shop_other is not in the files and keeps running.*same files as shop_postgres'
expect_match_within 30 '^db postgres$' writers
expect_absent shop_db shoal 1 service ls
expect_exit 0 shoal 1 config inspect unused
expect_exit 0 shoal 1 stack rollback shop
expect_match_within 30 '^db postgres db$' writers
expect_prints "$other" rows 1 shop_other

say "-- a copy of a task may only read"
label=com.docker.swarm.task.id=${other% *}
expect_error 'copy of a task, and would write to shop_rows' shoal 1 container run --label "$label" -v shop_rows:/d web:1 echo
expect_exit 0 shoal 1 container run --label "$label" -v shop_rows:/d:ro web:1 echo
expect_exit 0 shoal 1 container run -v shop_rows:/d web:1 echo

say "-- a renamed service starts without its registry"
start_registry
set_tag 1 "$(add_image "$ARCH" "$(shell_layer)")"
deploy_pulled() { # SERVICE
    shoal 1 stack deploy -c - far <<YAML
services:
  $1: {image: "$REGISTRY/db:1", command: [sleep, 1d], stop_signal: KILL, volumes: ["rows:/d"], deploy: {update_config: {monitor: 100ms}}}
volumes: {rows: {}}
YAML
}
expect_exit 0 deploy_pulled db
kill "$REGISTRY_PID"
wait "$REGISTRY_PID" || true
expect_error 'cannot check whether' deploy_pulled postgres
expect_match '^far_postgres: ready'
expect_success '@sha256:' shoal 1 service inspect far_postgres
