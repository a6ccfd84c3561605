#!/usr/bin/env bash
# Services and stacks are updated and rolled back with client 29, which waits for each step.
set -eu
cd "$(dirname "$0")"
. ../e2e/lib_local.sh
. ./lib_clients.sh

local_up 1
cluster_join 1
ok docker tag web:1 web:2
runs() { prints "$2" docker service ps -f desired-state=running --format '{{.Image}}' "$1"; } # SERVICE IMAGE

say "-- update and rollback"
ok docker service create --name web --no-resolve-image --update-monitor 500ms --rollback-monitor 500ms \
    --stop-signal KILL web:1 sleep 1d
ok docker service update --no-resolve-image --image web:2 web
runs web web:2
ok docker service rollback web
runs web web:1
ok docker service update --no-resolve-image --image web:2 web
ok docker service update --rollback web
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
    TAG=$tag ok docker stack deploy --detach=false --resolve-image never -c "$WORK/stack.yml" shop
    runs shop_app "web:$tag"
done
ok docker stack rm --detach=false shop
prints web docker service ls --format '{{.Name}}'
