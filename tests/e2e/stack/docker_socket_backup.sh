#!/usr/bin/env bash
# A backup tool stops a database through docker.sock and copies its mirrored volume. The stop outlasts their node.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

need jq
needs_mirrors
for i in 1 2 3; do disk "$WORK/$i/state" 3G ext4; done
DAEMON_OPTIONS+=(--disk-min-free 10m)
cluster_up 3
make_image
cluster_join
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 1 image save -o "$WORK/saved.tar" web:1
for i in 2 3; do expect_exit 0 shoal $i image load -i "$WORK/saved.tar"; done

COMMON='image: "web:1", restart: always, deploy: {update_config: {monitor: 100ms}}'
cat >"$WORK/shop.yaml" <<END
x-shoal: {survive: true}
services:
  db: {$COMMON, volumes: ["data:/data"],
       command: [sh, -c, "trap 'sleep 1; echo closed >>/data/log; sync; exit 0' TERM; echo opened >>/data/log; sleep 1d & wait"]}
  backup: {$COMMON, stop_signal: KILL, command: [sleep, 1d], volumes: ["data:/backup:ro", "/var/run/docker.sock:/var/run/docker.sock"]}
volumes: {data: {}}
END
expect_exit 0 shoal 1 stack deploy -c "$WORK/shop.yaml" shop
expect_within 120 survives 1 shop
holder=$(rows 1 shop_db | sed 's/.* h//')
other=$((holder % 3 + 1))

from() { shoal "$other" exec shop_backup.1 curl -gsS -m 100 --unix-socket /var/run/docker.sock "${@:2}" "http://docker/containers/$1"; }
post() { from "$1" -X POST -w '%{http_code}'; }
log() { shoal "$other" exec shop_backup.1 cat /backup/log | xargs; }

say "-- the files are closed when the stop is answered"
expect_success '"/shop-db-1"' from 'json?filters={"volume":["shop_data"]}'
expect_prints 204 post shop-db-1/stop
expect_prints 'opened closed' log

say "-- the tool fails over, and the database waits for its start"
host_kill "$holder"
expect_within 120 running_off "$other" shop_backup 1 "$holder"
expect_prints 'opened closed' log
expect_success '"Running":false' from shop-db-1/json
expect_prints 204 post shop-db-1/start
expect_match_within 30 '^opened closed opened$' log

say "-- on a manager, docker-volume-backup starts it by an update of its service"
expect_prints 204 post shop-db-1/stop
expect_exit 0 docker_on "$other" service update --force --detach shop_db
expect_match_within 60 '^opened closed opened closed opened$' log
