#!/usr/bin/env bash
# A running stack keeps its binds until its owner asks. Then their files move into volumes, and no row is lost.
# shellcheck disable=SC2016 # for the containers' shells
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
need nsenter
for i in 1 2; do disk "$WORK/$i/state" 1G ext4; done # small, so that the volumes begin small
DAEMON_OPTIONS+=(--disk-min-free 10m)
cluster_up 2
make_small_image
cluster_join 1
for i in 1 2; do expect_exit 0 shoal $i image import "$WORK/image.tar" web:1; done

mkdir -p "$WORK/shop/data" "$WORK/copy/shop"
cd "$WORK/shop"
cat >compose.yaml <<'YAML'
services:
  db:
    image: web:1
    command: [sh, -c, '${FIRST:-:}; trap "sleep 1; echo last >>/data/rows; exit" TERM; echo started >>/data/rows; while :; do sleep 0.1; done']
    restart: always
    volumes: ["./data:/data"]
    deploy: {update_config: {monitor: 1s}, placement: {constraints: ["node.hostname!=${AVOID:-h2}"]}}
YAML
on_machine() { nsenter --uts --target "$(cat "$WORK/$1/mounts.pid")" "$SHOAL" --socket "$WORK/1/run/shoal.sock" "${@:2}"; }
has_bind() { shoal 1 service inspect shop_db | holds '.[0].Spec.TaskTemplate.ContainerSpec.Mounts[0].Type == "bind"'; }
expect_exit 0 shoal 1 stack deploy
expect_error 'needs `x-shoal' on_machine 1 stack deploy --as-compose

say "-- the key alone changes no bind, and the deploy names the command"
echo 'x-shoal: {survive: true}' >>compose.yaml
expect_success 'run `shoal stack deploy --as-compose`' shoal 1 stack deploy
expect_exit 0 has_bind

say "-- from another machine or folder, the files would be fetched"
expect_success "gets the files of $WORK/shop/data on node h1" on_machine 2 stack diff --as-compose
cp compose.yaml ../copy/shop
(cd ../copy/shop && expect_success "gets the files of $WORK/shop/data on node h1" on_machine 1 stack diff --as-compose)
expect_success '^\+ path \./data is treated as application data' on_machine 1 stack diff --as-compose
expect_absent 'nothing is copied|its removal' echo "$OUT$ERR"
expect_running 1 shop_db 1

say "-- without a task, nothing shows which machine has the files"
expect_exit 0 shoal 1 service scale -d shop_db=0
has_no_tasks() { api 1 GET /tasks | holds 'all(.Status.State != "running" and .Status.State != "complete")'; }
expect_within 60 has_no_tasks
expect_error 'shop_db has no running task' on_machine 2 stack deploy --as-compose
expect_exit 0 shoal 1 service scale shop_db=1

say "-- after a failure the service runs on its bind again, and the outdated volume is not used"
export AVOID=none
FIRST='exit 1' expect_exit 1 on_machine 1 stack deploy --as-compose --timeout 5s
expect_exit 0 has_bind
expect_within 60 running_off 1 shop_db 1 2
expect_error 'container prune.*shoal volume rm shop_data_dir' on_machine 1 stack deploy --as-compose
remove_volume() { shoal 1 container prune && shoal 2 container prune && shoal 1 volume rm shop_data_dir; }
expect_within 60 remove_volume
is_forgotten() { [ "$(api 1 GET /cluster/volumes/shop_data_dir 2>&1 >/dev/null)" = 404 ]; }
expect_within 30 is_forgotten

say "-- the volume gets what the service has written up to its end"
expect_exit 0 shoal 1 service create -d --name shop_gone --label com.docker.stack.namespace=shop --stop-signal KILL \
    --constraint node.hostname==h1 --mount "type=bind,src=$PWD/data,dst=/data" web:1 sleep 1d
expect_running 1 shop_gone 1
expect_success 'shop_gone is not in the Compose files, so it restarts' on_machine 1 stack deploy --as-compose
expect_running 1 shop_gone 1
expect_exit 0 shoal 1 service rm shop_gone
expect_prints last tail -n 1 data/rows
expect_exit 1 has_bind
expect_prints "$(cat data/rows; echo started)" shoal 1 exec shop_db.1 cat /data/rows
expect_success '^no changes' shoal 1 stack diff
say "the stack was converted"

say "-- a rollback keeps the volume, and the service runs"
expect_exit 0 shoal 1 exec shop_db.1 sh -c 'echo converted >>/data/rows'
expect_success 'shop_db keeps its volumes' shoal 1 stack rollback shop
expect_running 1 shop_db 1
expect_success '^converted$' shoal 1 exec shop_db.1 cat /data/rows
expect_exit 0 shoal 1 stack deploy
expect_exit 1 has_bind

say "-- a stack that returns to its volumes is read as before, also if they have no points"
echo 'WORD=a$b' >words.env
deploy_blog() { # X-SHOAL [OPTION]
    shoal 1 stack deploy "${@:2}" -c - blog <<YAML
x-shoal: {$1}
services:
  db: {image: "web:1", command: [sleep, 1d], stop_signal: KILL, env_file: words.env, volumes: ["rows:/rows"],
       deploy: {update_config: {monitor: 100ms}}}
volumes: {rows: {}}
YAML
}
expect_word_after_removal() { # WORD X-SHOAL [OPTION]
    expect_exit 0 shoal 1 stack rm blog
    expect_exit 0 deploy_blog "${@:2}"
    expect_prints "$1" shoal 1 exec blog_db.1 sh -c 'echo "$WORD"'
}
expect_exit 0 deploy_blog ''
expect_exit 0 deploy_blog 'survive: true, rewind: false'
expect_word_after_removal 'a$b' 'survive: true, rewind: false'
expect_word_after_removal a 'survive: true, rewind: false' --as-compose
expect_word_after_removal a 'survive: true, rewind: false'
