#!/usr/bin/env bash
# A writable mount keeps its data, whatever its folder is called.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
scale_timers 10
for i in 1 2; do disk "$WORK/$i/state" 1G ext4; done # small, so that the volumes begin small
DAEMON_OPTIONS+=(--disk-min-free 10m)
cluster_up 2
make_small_image
cluster_join 1
for i in 1 2; do expect_exit 0 shoal $i image import "$WORK/image.tar" web:1; done

mkdir -p "$WORK/shop/data" "$WORK/shop/deploy"
cd "$WORK/shop"
echo first >data/rows
FILE=compose.yaml
deploy_with() { # SOURCE [SERVICE]
    cat >$FILE <<YAML
name: shop
x-shoal: {survive: true}
services:
  ${2:-db}: {image: "web:1", command: [sleep, 1d], stop_signal: KILL, volumes: ["$1:/data", /index], deploy: {replicas: ${REPLICAS:-1}, update_config: {monitor: 100ms}}}
YAML
    shoal 1 stack deploy -c $FILE
}
expect_rows() { expect_prints "$1" shoal 1 exec "shop_${2:-db}.1" busybox xargs -a /data/rows; } # ROWS [SERVICE]
expect_exit 0 deploy_with ./data
expect_exit 0 shoal 1 exec shop_db.1 sh -c 'echo second >>/data/rows; echo word >/index/words'

say "-- a mistyped folder, and its correction"
expect_success './dtaa takes the place of ./data' deploy_with ./dtaa
expect_rows 'first second'
expect_exit 0 deploy_with ./data
expect_rows 'first second'

say "-- a copy of the folder needs a choice, and a renamed one does not"
cp -r data storage
expect_error 'move your local ./data out of the way' deploy_with ./storage
rm -r data
expect_exit 0 deploy_with ./storage
expect_rows 'first second'

say "-- the file moves, and the service gets another name"
FILE=deploy/compose.yaml
expect_success 'shop_store takes the place of shop_db' deploy_with ../storage store
expect_rows 'first second' store
expect_prints word shoal 1 exec shop_store.1 cat /index/words

say "-- the volumes are found again after a removal"
expect_exit 0 shoal 1 stack rm shop
expect_exit 0 deploy_with ../storage store
expect_rows 'first second' store
expect_prints word shoal 1 exec shop_store.1 cat /index/words

say "-- a further replica has its own anonymous volume"
REPLICAS=2 expect_exit 0 deploy_with ../storage store
expect_prints word shoal 1 exec shop_store.1 cat /index/words
expect_exit 1 shoal 1 exec shop_store.2 cat /index/words

say "-- a node's folder becomes a volume, from another computer"
mkdir -p "$WORK/2/srv" "$WORK/meals"
cd "$WORK/meals"
deploy_meals() { # PATHS [NODE TO AVOID]
    shoal 1 stack deploy -c - meals <<YAML
x-shoal: {survive: true, paths: {$1}}
services:
  app:
    image: web:1
    command: [sh, -c, 'trap "sleep 1; echo last >>/data/rows; exit" TERM; echo started >>/data/rows; while :; do sleep 0.1; done']
    volumes: ["$WORK/2/srv:/data"]
    deploy: {update_config: {monitor: 100ms}, placement: {constraints: ["node.hostname!=${2:-none}"]}}
YAML
}
expect_exit 0 deploy_meals '' h1
expect_exit 0 shoal 1 exec meals_app.1 sh -c 'busybox mkdir -m 700 /data/own; busybox chown 70:71 /data/own'
expect_success "gets the files of $WORK/2/srv on node h2" deploy_meals "$WORK/2/srv: data"
expect_prints 'started last started' shoal 1 exec meals_app.1 busybox xargs -a /data/rows
expect_prints '700 70:71' shoal 1 exec meals_app.1 busybox stat -c '%a %u:%g' /data/own

say "-- a rollback does not return to that folder"
expect_exit 0 shoal 1 exec meals_app.1 sh -c 'echo later >>/data/rows'
expect_exit 0 shoal 1 service rollback meals_app
expect_prints 'started last started later' shoal 1 exec meals_app.1 busybox xargs -a /data/rows

say "-- a deploy starts a service that an interrupted conversion has left suspended"
expect_exit 0 deploy_meals "$WORK/2/srv: data"
expect_exit 0 api 1 POST /services/meals_app/suspend
has_stopped() { api 1 GET /tasks | holds 'all(.Status.State != "running" or (.Spec | tostring | contains("meals") | not))'; }
expect_within 60 has_stopped
expect_success 'was left stopped' deploy_meals "$WORK/2/srv: data"
expect_running 1 meals_app 1

say "-- the last writes of a removed stack can be fetched"
expect_exit 0 shoal 1 exec meals_app.1 sh -c 'echo final >/data/rows'
expect_success "keeps the data of $WORK/2/srv" shoal 1 stack rm meals
expect_exit 0 shoal 1 volume extract "$(grep -o 'meals_[^ ]*_dir' <<<"$ERR")" / -o meals.tar
mkdir out
tar -xf meals.tar -C out
expect_prints 'final last' xargs -a out/rows

say "-- a conversion keeps what is in the volume of an image"
mkdir "$WORK/notes"
cd "$WORK/notes"
printf '%s\n' 'FROM web:1' 'VOLUME /declared' >Dockerfile
echo 'services: {app: {build: ., command: [sleep, 1d], stop_signal: KILL, volumes: [/other], deploy: {update_config: {monitor: 100ms}}}}' >compose.yaml
expect_notes() { expect_prints "$(printf '%s\n' a b)" shoal 1 exec notes_app.1 cat /declared/note /other/note; }
expect_exit 0 shoal 1 stack deploy
expect_exit 0 shoal 1 exec notes_app.1 sh -c 'echo a >/declared/note; echo b >/other/note'
echo 'x-shoal: {survive: true}' >>compose.yaml
expect_success 'notes_app:/declared keeps its files' shoal 1 stack deploy --as-compose
expect_notes
expect_exit 0 shoal 1 stack rollback notes
expect_notes
expect_exit 0 shoal 1 stack deploy
expect_notes
