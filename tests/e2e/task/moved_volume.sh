#!/usr/bin/env bash
# No update starts a service without the data in its volumes without a name, unless the user asks for that.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_image.sh

need jq python3 openssl
DAEMON_OPTIONS+=(--registries "$WORK/registries.json")

create() { expect_exit 0 shoal 1 service create --stop-signal KILL --restart-delay 100ms --update-monitor 100ms "$@" sleep 1d; }
in_task() { shoal 1 exec "$1" sh -c "$2"; }
declare_volume() { # TAG PATH
    printf 'FROM web:1\nVOLUME %s\n' "$2" >"$WORK/image/Dockerfile"
    expect_exit 0 shoal 1 image build -t "$1" "$WORK/image"
}
fill() { # TASK VOLUME [PATH]
    expect_exit 0 in_task "$1" "echo row >${3:-/data}/rows"
    expect_match_within 30 "^$2.* held" shoal 1 volume ls --cluster
}
write_file() { # IMAGE [MORE [TOP]]
    echo "${3:-}"
    echo "services: {db: {image: '$1', command: [sleep, 1d], stop_signal: KILL, deploy: {update_config: {monitor: 100ms}}, ${2:-}}}"
} >"$WORK/stack.yaml"
deploy() { shoal 1 stack deploy -c "$WORK/stack.yaml" "$@"; }
why_of() { shoal 1 service why "$1" 2>&1 || true; }
diff_of() { shoal 1 stack diff -c "$WORK/stack.yaml" "$1" 2>&1 || true; }
write_project() { write_file db:1 "x-shoal: {survive: false}, ${1:-}" $'x-shoal: {survive: true}\nvolumes: {new: {}}'; }

cluster_up 1
start_registry
make_small_image
cluster_join
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
mkdir "$WORK/image"
declare_volume db:1 /data
declare_volume db:2 /moved

say "-- a dropped VOLUME is refused while no task runs"
create --name idle db:1
fill idle.1 'idle\.1\.'
expect_exit 0 shoal 1 service scale idle=0
expect_error 'declares nothing instead of the VOLUME /data' shoal 1 service update --image web:1 idle

say "-- and for a sidecar"
create --name aided --sidecar 'name=aide,image=db:1,args=sleep 1d,stop-signal=KILL' web:1
fill aided.1.aide 'aided\.1\..*aide-data'
expect_error 'declares nothing instead' shoal 1 service update --sidecar-add 'name=aide,image=web:1,args=sleep 1d' aided

say "-- another mount must not hide the data, and each replica can mount its own volume by name"
create --name pair --replicas 2 db:1
for slot in 1 2; do fill pair.$slot "pair\.$slot\."; done
expect_error 'in pair\.[12]\..*mounts something else at /data.*--start-empty' shoal 1 service update --mount-add type=tmpfs,target=/data pair
id=$(shoal 1 volume ls --cluster | sed -n 's/^pair\.1\.\([a-z0-9]*\)-data .*/\1/p')
expect_exit 0 shoal 1 service update --mount-add "source=pair.{{.Task.Slot}}.$id-data,target=/data" pair
for slot in 1 2; do expect_prints row in_task pair.$slot 'cat /data/rows'; done

say "-- an anonymous volume does not move to another path"
create --name own --mount type=volume,target=/data web:1
fill own.1 'own\.1\.'
expect_error 'declares /new instead of the VOLUME /data' shoal 1 service update --mount-rm /data --mount-add type=volume,target=/new own

say "-- the node stops a task whose image the managers could not inspect"
create --name blind db:1
fill blind.1 'blind\.1\.'
expect_exit 0 shoal 1 service update -d --update-failure-action continue --image 127.0.0.1:1/db:late blind
expect_exit 0 shoal 1 image tag web:1 127.0.0.1:1/db:late
expect_match_within 60 'no longer declares the VOLUME /data.*blind\.1\.' shoal 1 service ps blind
expect_exit 0 shoal 1 service rollback blind
expect_prints row in_task blind.1 'cat /data/rows'

say "-- with --start-empty the node starts such a task"
create --name willing db:1
fill willing.1 'willing\.1\.'
expect_exit 0 shoal 1 service update -d --update-failure-action continue --start-empty --image 127.0.0.1:1/db:later willing
expect_exit 0 shoal 1 image tag db:2 127.0.0.1:1/db:later
expect_within 60 in_task willing.1 '[ -d /moved ]'

say "-- a deploy goes on with --start-empty, and a rollback returns to the data"
write_file db:1
expect_exit 0 deploy shop
fill shop_db.1 'shop_db\.1\..*-data'
write_file db:2
expect_error 'declares /moved instead of the VOLUME /data' deploy shop
expect_exit 0 deploy --start-empty shop_db shop
fill shop_db.1 'shop_db\.1\..*-moved' /moved
expect_prints 'no changes' shoal 1 stack diff -c "$WORK/stack.yaml" shop
expect_exit 0 shoal 1 stack rollback shop
expect_prints row in_task shop_db.1 'cat /data/rows'

say "-- a new volume must not hide the data, also with survive"
write_file db:1
expect_exit 0 deploy kept
fill kept_db.1 'kept_db\.1\.'
write_file db:1 'volumes: ["new:/data"]' 'volumes: {new: {}}'
sed -i 's/deploy: {/&labels: {shoal.survive: "true"}, /' "$WORK/stack.yaml"
expect_success 'warning: .*mounts something else at /data' diff_of kept
expect_error 'mounts something else at /data.*--start-empty kept_db' deploy kept

say "-- nor in Compose mode"
write_project
expect_exit 0 deploy project
fill project_db.1 project_db-data_volume
write_project 'volumes: ["new:/data"]'
expect_success 'in project_db-data_volume.*mounts something else' diff_of project
expect_error 'mounts something else at /data' deploy project
expect_exit 0 deploy --start-empty project_db project

say "-- in Compose mode, a task that stays on its node keeps a marked volume"
write_project
expect_exit 0 deploy marked
expect_exit 0 shoal 1 service update --label-add shoal.mounts=/data=cache marked_db
expect_exit 0 in_task marked_db.1 'echo row >/data/rows'
expect_exit 0 shoal 1 service update --force marked_db
expect_prints row in_task marked_db.1 'cat /data/rows'

say "-- a followed tag goes on with the same VOLUME, and stops at one that has moved"
jq -n --arg r "$REGISTRY" '{auths: {($r): {auth: ("ann:word" | @base64)}}}' >"$WORK/config.json"
export DOCKER_CONFIG=$WORK
BASE=$(shell_layer)
push() { # PATH VERSION
    set_tag 1 "$(CONFIG="{\"Volumes\": {\"$1\": {}}, \"Env\": [\"V=$2\"]}" add_image "$ARCH" "$BASE")"
}
push /data 1
create --name alone --with-registry-auth --follow 1s "$REGISTRY/followed:1"
write_file "$REGISTRY/followed:1" 'x-shoal: {follow: 1s}'
expect_exit 0 deploy --with-registry-auth news
for each in alone news_db; do fill $each.1 "$each\.1\."; done
push /data 2
for each in alone news_db; do expect_match_within 60 '^2$' in_task $each.1 'echo $V'; done
push /moved 3
for each in alone news_db; do expect_match_within 60 'declares /moved instead' why_of $each; done
say ok
