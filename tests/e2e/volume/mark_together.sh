#!/usr/bin/env bash
# A rollback gives all volumes the data of one moment, even if one holder has heard late of the deploy.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
for i in 1 2; do disk "$WORK/$i/state" 1G ext4; done # small, so that the volumes begin small
DAEMON_OPTIONS+=(--disk-min-free 10m)
cluster_up 2
make_image
cluster_join 1
cd "$WORK"

deploy() { # VERSION
    cat >compose.yaml <<YAML
x-shoal: {survive: true}
services:
  db: &idle
    image: web:1
    command: [sleep, "100000"]
    stop_signal: KILL
    environment: {VERSION: "$1"}
    volumes: ["db:/data"]
    deploy: {update_config: {monitor: 1s}}
  web:
    <<: *idle
    volumes: ["uploads:/data"]
volumes: {uploads: {}, db: {}}
YAML
    shoal 1 stack deploy -c compose.yaml shop
}
hold() { # VOLUME HOST
    [ "$(holder_of "$1" 1)" = "$2" ] || expect_exit 0 shoal 1 volume move "$1" "h$2"
    expect_within 60 has_points "$1"
}
# This needs no daemon.
store_on() { # HOST VOLUME TEXT
    local file
    file=/proc/$(cat "$WORK/$1/mounts.pid")/root$(volumes_of "$1")/$2/_data/file
    echo "$3" >"$file"
    sync -f "$file"
}
store() { store_on 1 shop_db "$1"; store_on 2 shop_uploads "$1"; }
stored() { echo "$(shoal 1 exec shop_db.1 cat /data/file) $(shoal 1 exec shop_web.1 cat /data/file)"; }

expect_exit 0 shoal 1 image import image.tar web:1
expect_exit 0 deploy 1
hold shop_db 1
hold shop_uploads 2
for service in db web; do expect_running 1 shop_$service 1; done
store early

say "-- the application writes on between the points of the two holders"
daemon_stop 2
deploy 2 >deploy.log 2>&1 &
deploying=$!
expect_volume 1 shop_db 'Mirror.Points.Marks..Revision=2' 'Mirror.Points.Marks..State=taken'
store late
daemon_start 2
wait $deploying || fail "the deploy has failed: $(cat deploy.log)"
store deployed

expect_exit 0 shoal 1 stack rollback --with-data --yes shop
expect_prints 'late late' stored
expect_exit 0 shoal 1 stack points shop
[ "$(grep -c 'before deploying revision 2' <<<"$OUT")" = 1 ] || unexpected "does not list the deploy once"
say "the volumes go back to one moment"
