#!/usr/bin/env bash
# A slot keeps its volumes without a name, and stays with its folder on the host.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need rsync

create() { expect_exit 0 shoal 1 service create --stop-signal KILL --restart-delay 100ms --update-monitor 100ms "$@" sleep 1d; }
in_task() { shoal 1 exec "$1" sh -c "$2"; }
node_of() { rows 1 "$1" | sed -n '1s/.* h//p'; }
claims() { shoal 1 volume ls --cluster; }
declare_volume() { # TAG PATH
    printf 'FROM web:1\nVOLUME %s\n' "$2" >"$WORK/image/Dockerfile"
    expect_exit 0 shoal 1 image build -t "$1" "$WORK/image"
}
activate() { expect_exit 0 shoal 1 node update --availability active "h$1"; }

cluster_up 3
make_small_image
cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 1 update --task-history-limit 0 # so that no old container keeps a volume
mkdir "$WORK/image"
warnings_of_update() { shoal 1 service update -d --label-add "at=$EPOCHREALTIME" "$1" 2>&1; }
declare_volume db:1 /data
declare_volume db:2 /moved

say "-- an image's volume outlives updates, a crash and a scale to 0"
create --name db --constraint node.role==worker --update-order start-first db:1
expect_match 'each task stays with its volume at /data'
create --name idle --constraint node.role==worker db:1
create --name fresh --label shoal.mounts=/data=cache db:1
expect_error 'label shoal.mounts: /dada is neither' shoal 1 service update --label-add shoal.mounts=/dada=cache idle
for each in db fresh; do expect_exit 0 in_task $each.1 'echo row >/data/rows'; done
expect_match_within 30 '^db\.1\..{8}-data +h. +held' claims
expect_absent '^(idle|fresh)\..* held' claims
expect_success 'stops first.*volume db\.1\.' shoal 1 service update --env-add A=1 db
expect_exit 0 shoal 1 service update --env-add A=1 fresh
expect_prints row in_task db.1 'cat /data/rows'
expect_exit 0 in_task fresh.1 '[ ! -e /data/rows ]'
expect_match_within 30 'tasks of service db stay with their data' shoal 1 doctor
home=$(node_of db)
expect_exit 0 shoal 1 service scale db=0
expect_within 30 prints_no 'db\.1\.' shoal "$home" ps -a
expect_exit 0 shoal "$home" volume prune --all
expect_exit 0 shoal 1 service scale db=1
expect_prints row in_task db.1 'cat /data/rows'

say "-- a drain moves it"
expect_exit 0 shoal 1 node update --availability drain "h$home"
expect_within 60 running_off 1 db 1 "$home"
expect_prints row in_task db.1 'cat /data/rows'
activate "$home"

say "-- an image that has moved its VOLUME does not start empty"
task=$(rows 1 db)
expect_error 'declares /moved instead of the VOLUME /data.*--start-empty db' shoal 1 service update --image db:2 db
expect_error 'declares nothing instead of the VOLUME /data' shoal 1 service update --image web:1 db
expect_prints "$task" rows 1 db
expect_prints row in_task db.1 'cat /data/rows'

say "-- another mount at that path needs an option"
expect_error 'its data, which is in db\.1\.' shoal 1 service update --mount-add type=tmpfs,target=/data db
expect_exit 0 shoal 1 service update --start-empty --mount-add type=tmpfs,target=/data db

say "-- a later service of that name starts afresh, and a prune removes the old volume"
home=$(node_of db)
expect_exit 0 shoal 1 service rm db idle fresh
expect_within 30 prints_no 'db\.1\.' shoal "$home" ps -a
expect_within 30 prints_no '^db\..* held' claims
expect_within 30 prints_no '^idle\.' claims
create --name db --constraint "node.hostname==h$home" db:1
expect_match 'An earlier service of that name has left data in volume db\.1\.'
expect_exit 0 in_task db.1 '[ ! -e /data/rows ]'
expect_success 'db\.1\..{8}-data' shoal "$home" volume prune
expect_exit 0 shoal 1 service rm db

say "-- a rollback brings a service back with its data, once the former task has stopped"
stack_file() { # SERVICE..
    echo services:
    printf '  %s: {image: "db:1", command: [sleep, 1d], stop_grace_period: 3s, deploy: {update_config: {monitor: 100ms}}}\n' "$@"
} >"$WORK/shop.yaml"
stack_file db web
expect_exit 0 shoal 1 stack deploy -c "$WORK/shop.yaml" shop
expect_exit 0 in_task shop_db.1 'echo row >/data/rows'
expect_match_within 30 '^shop_db\.1\..* held' claims
home=$(node_of shop_db)
former=$(shoal "$home" ps | grep -Eo 'shop_db\.1\.[a-z0-9]+')
stack_file web
expect_exit 0 shoal 1 stack deploy --prune -c "$WORK/shop.yaml" shop
create --name busy --replicas 3 --constraint "node.hostname==h$home" web:1 # the scheduler would choose another node
expect_exit 0 shoal 1 stack rollback shop
[[ $ERR != *'new volumes'* ]] || unexpected 'warned of new volumes'
expect_absent "$former" shoal "$home" ps
expect_prints row in_task shop_db.1 'cat /data/rows'
expect_exit 0 shoal 1 stack rm shop
expect_exit 0 shoal 1 service rm busy

say "-- a drain waits for a replica's directory of a volume that all replicas mount"
create --name pair --replicas 2 --constraint node.role==worker --mount type=volume,source=uploads,target=/up web:1
home=$(node_of pair)
expect_exit 0 in_task pair.1 'echo row >/up/rows'
expect_error 'the folder uploads has data' shoal 1 node update --wait --availability drain "h$home"
activate "$home"
expect_exit 0 shoal 1 service rm pair

say "-- a global service keeps its volume on its node"
create --name each --mode global --constraint node.hostname==h2 --update-order start-first db:1
expect_exit 0 in_task each 'echo row >/data/rows'
expect_match_within 30 'stops first.*volume each\.0\.' warnings_of_update each
expect_exit 0 shoal 1 service update --force each
expect_prints row in_task each 'cat /data/rows'
expect_error 'declares /moved instead of the VOLUME /data' shoal 1 service update --image db:2 each
expect_exit 0 shoal 1 node update --wait --availability drain h2
expect_within 30 prints_no 'each\.' shoal 2 ps -a
expect_absent '^each\.0\.' shoal 2 volume prune
activate 2
expect_match_within 30 '^row$' in_task each 'cat /data/rows'
expect_exit 0 shoal 1 service rm each

say "-- a sidecar's volumes are kept too"
create --name aided --sidecar 'name=aide,image=db:1,args=sleep 1d,stop-signal=KILL' web:1
expect_exit 0 in_task aided.1.aide 'echo row >/data/rows'
expect_match_within 30 '^aided\.1\..*\.aide-data .* held' claims
expect_error 'declares /moved instead' shoal 1 service update --sidecar-add 'name=aide,image=db:2,args=sleep 1d' aided
expect_exit 0 shoal 1 service rm aided

say "-- a drain waits for a host's folder, until its claim ends or the folder is marked"
mkdir "$WORK/srv"
create --name files --constraint node.role==worker --mount "type=bind,source=$WORK/srv,target=/data" web:1
expect_match "stays on its node once the host's path $WORK/srv has data"
home=$(node_of files)
mkdir "$WORK/late"
create --name late --constraint "node.hostname==h$home" --mount "type=bind,source=$WORK/late,target=/data" web:1
expect_exit 0 in_task files.1 'echo row >/data/rows'
expect_exit 0 in_task late.1 'echo row >/data/rows'
expect_error "the folder $WORK/srv has data" shoal 1 node update --wait --availability drain "h$home"
expect_match "service late: .*the folder $WORK/late has data"
expect_exit 0 shoal 1 service rm late
expect_match_within 30 "^files\.1:$WORK/srv +h$home +held" claims
expect_error "does not copy" shoal 1 volume move "files.1:$WORK/srv" h1
expect_prints "$home" node_of files
expect_exit 0 shoal 1 volume unbind "files.1:$WORK/srv"
expect_within 60 running_off 1 files 1 "$home"
activate "$home"
home=$(node_of files)
expect_match_within 30 "^files\.1:$WORK/srv +h$home +held" claims
expect_exit 0 shoal 1 service update -d --label-add shoal.mounts=/data=share files
expect_exit 0 shoal 1 node update --availability drain "h$home"
expect_within 60 running_off 1 files 1 "$home"
activate "$home"
expect_exit 0 shoal 1 service update -d --label-rm shoal.mounts files
home=$(node_of files)
expect_match_within 30 "^files\.1:$WORK/srv +h$home +held" claims
expect_exit 0 shoal 1 service rm files
expect_exit 0 shoal 1 node update --wait --availability drain "h$home"
activate "$home"

say "-- a lost node: one replica waits for its data, and one of two starts elsewhere"
expect_exit 0 shoal 1 node update --availability pause h1
create --name many --replicas 2 db:1
create --name one db:1
for each in one.1 many.1 many.2; do expect_exit 0 in_task $each 'echo row >/data/rows'; done
for each in one.1 many.1 many.2; do expect_match_within 30 "^$each\..* held" claims; done
home=$(node_of one)
host_kill "$home"
expect_within 60 running_off 1 many 2 "$home"
expect_why one "waiting for volume one\.1\..* on h$home, which is down.*shoal volume unbind"
expect_match_within 30 'replica . of service many has started on h. without its former data' shoal 1 doctor
say ok
