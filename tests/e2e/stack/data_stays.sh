#!/usr/bin/env bash
# No removal, reorganisation or failed deploy returns a service to the files of its first day.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
scale_timers 10
disk "$WORK/1/state" 3G ext4 # small, so that the volumes begin small
DAEMON_OPTIONS+=(--disk-min-free 10m)
cluster_up 1
make_small_image
cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1

begin() { # STACK
    mkdir -p "$WORK/projects/$1/data"
    cd "$WORK/projects/$1"
    echo first >data/rows.db
}
service() { # NAME MOUNT [COMMAND]
    echo "  $1: {image: 'web:1', command: [${3:-sleep, 1d}], stop_signal: KILL, volumes: [$2], deploy: {update_config: {monitor: ${MONITOR:-100ms}}}}"
}
write_file() { printf 'x-shoal: {survive: true, paths: {%s}}\nservices:\n%s\n' "${PATHS:-}" "$1" >compose.yaml; }
deploy() { write_file "$1" && shoal 1 stack deploy "${@:2}"; } # SERVICES [OPTION..]
add_row() { expect_exit 0 shoal 1 exec "$1.1" sh -c 'echo second >>/data/rows.db'; }
expect_rows() { expect_prints 'first second' shoal 1 exec "$1.1" busybox xargs -a /data/rows.db; }

say "-- down, edit, up"
begin shop
echo 1 | tee data/app.yaml data/old.yaml >/dev/null
expect_exit 0 deploy "$(service db ./data:/data)"
add_row shop_db
expect_exit 0 shoal 1 stack rm shop
mv data storage
echo 2 >storage/app.yaml
rm storage/old.yaml
expect_success './storage takes the place of ./data' deploy "$(service db ./storage:/data)"
expect_rows shop_db
expect_prints 2 shoal 1 exec shop_db.1 cat /data/app.yaml
expect_exit 1 shoal 1 exec shop_db.1 cat /data/old.yaml

say "-- a service is pruned, and returns"
expect_exit 0 deploy "$(service other '')" --prune
expect_exit 0 deploy "$(service db ./storage:/data)" --prune
expect_rows shop_db

say "-- what cannot be followed is refused"
mkdir storage/inner
mv storage/rows.db storage/inner
expect_error 'move them in the volume too' deploy "$(service db ./storage/inner:/data)"
mv storage/inner/rows.db storage
mv storage state
expect_error 'rename only the folder in one deploy' deploy "$(service db ./state:/var/lib/db)"
mv state storage
mv "$PWD" ../store
cd ../store
expect_error 'add .name: shop. to the Compose file' deploy "$(service db ./storage:/data)"
expect_rows shop_db

say "-- a conversion fails after its first write"
begin meals
mv data "$WORK/srv"
both() { service db "$WORK/srv:/data" && MONITOR=3s service app "$WORK/srv:/data" "$1"; } # COMMAND
expect_exit 0 deploy "$(both '')"
PATHS="$WORK/srv: data" expect_exit 1 deploy "$(both "sh, -c, 'busybox grep -q second /data/rows.db || echo second >>/data/rows.db; exit 1'")" --timeout 15s
expect_rows meals_db
expect_rows meals_app

say "-- a rollback crosses that conversion and a new name"
PATHS="$WORK/srv: data" expect_exit 0 deploy "$(service store "$WORK/srv:/data")" --prune
expect_exit 0 shoal 1 stack rollback --to 1 meals
expect_rows meals_db

say "-- the only writer fails its conversion after it has served"
begin diary
mv data "$WORK/diary"
expect_exit 0 deploy "$(service db "$WORK/diary:/data")"
late="sh, -c, 'busybox grep -q second /data/rows.db || echo second >>/data/rows.db; sleep 7; exit 1'"
PATHS="$WORK/diary: data" expect_exit 1 deploy "$(MONITOR=60s service db "$WORK/diary:/data" "$late")" --timeout 30s
expect_rows diary_db

say "-- a removed stack's bind does not become an empty volume"
begin notes
mkdir "$WORK/notes"
expect_exit 0 deploy "$(service db "$WORK/notes:/data")"
expect_exit 0 shoal 1 stack rm notes
PATHS="$WORK/notes: data" expect_error 'would become an empty volume' deploy "$(service db "$WORK/notes:/data")"
