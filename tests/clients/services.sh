#!/usr/bin/env bash
# Services and stacks are updated and rolled back with client 29, which waits for each step.
set -eu
cd "$(dirname "$0")"
. ../e2e/lib_local.sh
. ./lib_clients.sh

local_up 1
cluster_join 1
expect_exit 0 docker tag web:1 web:2
runs() { expect_prints "$2" docker service ps -f desired-state=running --format '{{.Image}}' "$1"; } # SERVICE IMAGE

say "-- update and rollback"
expect_exit 0 docker service create --name web --no-resolve-image --update-monitor 500ms --rollback-monitor 500ms \
    --stop-signal KILL web:1 sleep 1d
expect_exit 0 docker service update --no-resolve-image --image web:2 web
runs web web:2
expect_exit 0 docker service rollback web
runs web web:1
expect_exit 0 docker service update --no-resolve-image --image web:2 web
expect_exit 0 docker service update --rollback web
runs web web:1

say "-- a stack, deployed and changed"
cat >"$WORK/stack.yml" <<'END'
services:
  app:
    image: web:${TAG}
    command: sleep 1d
    stop_signal: SIGKILL
    deploy: {update_config: {monitor: 500ms}}
END
for tag in 1 2; do
    TAG=$tag expect_exit 0 docker stack deploy --detach=false --resolve-image never -c "$WORK/stack.yml" shop
    runs shop_app "web:$tag"
done
expect_exit 0 docker stack rm --detach=false shop
expect_prints web docker service ls --format '{{.Name}}'
