#!/usr/bin/env bash
# The managers finish a rollback with data and a clone, at whatever step the client is killed, and under a new leader.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
scale_timers 5
for i in 1 2 3; do disk "$WORK/$i/state" 1G ext4; done
DAEMON_OPTIONS+=(--disk-min-free 10m)
cluster_up 3
make_small_image
cluster_join
cd "$WORK"
expect_exit 0 shoal 1 image import image.tar web:1

deploy() { # VERSION LABELS
    cat >compose.yaml <<YAML
services:
  db:
    image: web:1
    stop_signal: KILL
    command: [sleep, "1000"]
    environment: {VERSION: "$1"}
    volumes: ["data:/data"]
    healthcheck: {test: "[ ! -e /data/hold$1 ]", interval: 200ms, start_period: 1h, start_interval: 200ms}
    deploy: {update_config: {monitor: 1s}, labels: {shoal.volume.mirror: 64M, $2}}
volumes: {data: {}}
YAML
    expect_exit 0 shoal 1 stack deploy shop
    expect_within 60 shoal 1 exec shop_db.1 sh -c "echo data$1 >/data/table; busybox sync /data/table"
}
# shellcheck disable=SC2016
has() { [ "$(shoal 1 exec "$1_db.1" sh -c 'echo $VERSION $(cat /data/table)')" = "$2" ]; } # STACK TEXT
# The client may have ended before the signal, if it has not seen that step.
kill_at() { # PATTERN ARGUMENT..
    local client
    : >said
    "$SHOAL" --socket "$WORK/1/run/shoal.sock" "${@:2}" >said 2>&1 &
    client=$!
    { timeout 120 tail -n +1 -s 0.02 -f --pid "$client" said || true; } | { grep -qE -m 1 "$1" && { kill -KILL "$client" 2>/dev/null || true; }; } ||
        fail "the client has not come to /$1/: $(cat said)"
    wait "$client" 2>/dev/null || true
}
expect_end() { # STACK TEXT
    expect_exit 0 shoal 1 operation wait "deploy:$1"
    expect_within 60 has "$@"
}

deploy 1 'shoal.volume.rewind: 1s'
expect_within 60 has_points shop_data
deploy 2 'shoal.volume.rewind: 1h'

say "-- each rollback reverts the one before it, though the older labels keep points for only a second"
kill_at 'checking the point|shop_db: updating' stack rollback --with-data --yes shop
daemon_restart "$(leader 1)" KILL
expect_within 60 shoal 1 stack history shop
expect_end shop '1 data1'
kill_at 'shop_db: (updating|ready)' stack rollback --with-data --yes shop
expect_end shop '2 data2'
kill_at 'rewinding volume|has gone back' stack rollback --with-data --yes shop
expect_end shop '1 data1'
expect_exit 0 api 1 GET /stacks/shop
expect_json '[.Revisions[] | .DataAt != null] == [false, false, true, true, true]'

say "-- a rollback that is cancelled leaves the services and the data as they were"
expect_exit 0 shoal 1 exec shop_db.1 sh -c ': >/data/hold2'
kill_at 'shop_db: updating' stack rollback --with-data --yes shop
expect_success 'it was cancelled' shoal 1 operation cancel deploy:shop
expect_within 60 has shop '1 data1'

say "-- a clone has what an update has changed, also after the removal of the stack"
expect_exit 0 shoal 1 service update --env-add VERSION=3 shop_db
expect_within 60 has shop '3 data1'
expect_exit 0 shoal 1 stack rm shop
present() { api 1 GET /cluster/volumes/shop_data/points | holds '.Points[-1].Until == null'; }
expect_within 120 present
kill_at 'gets the files' stack clone shop a
kill_at 'installing the copy|b_db: creating' stack clone shop b
kill_at 'c_db: creating' stack clone shop c
for clone in a b c; do expect_end "$clone" '3 data1'; done
expect_success 'the data has gone back' shoal 1 stack rewind --yes --undo shop
expect_exit 0 api 1 GET /cluster/volumes/shop_data
expect_json '.Mirror.Points.Pins == null'

say "-- a pipeline gets neither, even for its own stacks"
token=$(shoal 1 access grant pipeline --role deploy --stack shop --stack copy --token)
post() { curl -s -o /dev/null -w '%{http_code}' --unix-socket "$WORK/1/run/shoal.sock" -H "Authorization: Bearer $token" -H 'Content-Type: application/json' -d "$2" "http://localhost$1"; }
now=$(date -u +%FT%TZ)
expect_prints 403 post /stacks/copy/clone "{\"From\":\"shop\",\"Time\":\"$now\"}"
expect_prints 403 post /stacks/shop/deploy "{\"Services\":[],\"RollbackTo\":1,\"Rewind\":[{\"Name\":\"shop_data\",\"Time\":\"$now\"}]}"
say "the managers finish what the client has begun"
