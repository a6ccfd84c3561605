#!/usr/bin/env bash
# A file with the key mounts paths of its project. They reach the nodes from the client, survive the loss of a machine,
# and no later deploy overwrites what the application has written.
# shellcheck disable=SC2016 # the containers expand
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
for i in 1 2 3; do disk "$WORK/$i/state" 2G ext4; done # small, so that the volumes begin small
DAEMON_OPTIONS+=(--disk-min-free 10m)
cluster_up 3
make_small_image
cluster_join
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 1 image save -o "$WORK/saved.tar" web:1
for i in 2 3; do expect_exit 0 shoal $i image load -i "$WORK/saved.tar"; done

mkdir -p "$WORK/first/shop/"{data,site}
cd "$WORK/first/shop"
cat >compose.yaml <<'YAML'
x-shoal: {survive: true}
x-box: &box {image: "web:1", restart: always, stop_signal: KILL, command: [sleep, 1d], deploy: {update_config: {monitor: 100ms}}}
services:
  app:
    <<: *box
    user: "33"
    volumes: ["./data:/data", "./fresh:/fresh", "./app.conf:/etc/app.conf", "./own.conf:/etc/own.conf"]
  front:
    <<: *box
    volumes: ["./site:/site:ro"]
YAML
echo seed >data/seed
echo 1 | tee app.conf own.conf >site/index.html
: >site/empty
ln -s index.html site/link
chown 70:71 site/index.html
at=1
inside() { shoal "$at" exec "${STACK:-shop}_$1.1" sh -c "$2"; } # SERVICE COMMAND
expect_app_has() { expect_match_within 90 "^$1\$" inside app 'echo $(cat /data/seed /fresh/note /etc/app.conf /etc/own.conf)'; }

say "-- the plan says what becomes of each path, and a diff sends nothing"
expect_success '^\+ path \./data is treated as application data and stored in the volume shop_data_dir' shoal 1 stack diff
expect_match '^\+ path \./site is mounted read-only'
expect_absent project-files shoal 1 image ls
expect_exit 0 shoal 1 stack deploy
expect_prints '1 70:71 0' inside front 'echo $(cat /site/link) $(busybox stat -c %u:%g /site/index.html) $(busybox stat -c %s /site/empty)'
expect_error 'Read-only' inside front 'echo x >/site/index.html'
expect_exit 0 inside app 'echo more >>/data/seed && echo note >/fresh/note && echo own >/etc/own.conf'
expect_app_has 'seed more note 1 own'
expect_prints 1 shoal 1 service run shop_front cat /site/index.html

say "-- another checkout, without the data, finds no changes"
mkdir "$WORK/second"
cp -a "$WORK/first/shop" "$WORK/second"
cd "$WORK/second/shop"
rm -r data
touch app.conf site/index.html
expect_prints 'no changes' shoal 2 stack diff

say "-- changed settings are sent, also by a pipeline, and what the application has written stays"
mkdir data
echo other >data/seed
echo 2 | tee app.conf own.conf >site/index.html
rm site/empty
TOKEN=$(shoal 1 access grant pipeline --role deploy --stack shop --image web --token)
SHOAL_ACCESS_TOKEN=$TOKEN expect_error 'the cluster lacks an edit of yours' shoal 1 stack deploy
expect_match '^- file \./site/empty is no longer in the project'
expect_app_has 'seed more note 2 own'
expect_prints 2 inside front 'cat /site/index.html'
expect_match_within 30 '/etc/own.conf was not updated by the deploy, because the application has changed it' shoal 1 service logs shop_app

say "-- an empty volume keeps the owner that one service gives it for another"
expect_exit 0 shoal 1 stack deploy -c - owners <<'YAML'
x-shoal: {survive: true}
x-box: &box {image: "web:1", stop_signal: KILL, volumes: ["db:/tmp"], deploy: {update_config: {monitor: 100ms}}}
services:
  prepare: {<<: *box, command: [busybox, chown, "1001", /tmp]}
  db: {<<: *box, command: [sleep, 1d], depends_on: {prepare: {condition: service_completed_successfully}}}
volumes: {db: {}}
YAML
STACK=owners expect_prints 1001 inside db 'busybox stat -c %u /tmp'
expect_exit 0 shoal 1 stack rm owners

say "-- a pipeline of another stack cannot read these files"
files=$(shoal 1 service inspect shop_front | jq -r '.[0].Spec.TaskTemplate.ContainerSpec.Labels["shoal.files"]')
TOKEN=$(shoal 1 access grant other --role deploy --stack blog --image web --token)
SHOAL_ACCESS_TOKEN=$TOKEN expect_error 'shop-project-files' shoal 1 service create -d --name blog_spy \
    --label com.docker.stack.namespace=blog --container-label "shoal.files=$files" web:1 sleep 1d
expect_prints 403 curl -so /dev/null -w '%{http_code}' -H "Authorization: Bearer $TOKEN" --unix-socket "$WORK/1/run/shoal.sock" \
    "http://shoal/images/$(jq -r '.[0].Image' <<<"$files")/files"

say "-- a rollback brings the former settings back"
expect_exit 0 shoal 1 stack rollback shop
expect_app_has 'seed more note 1 own'
expect_prints 1 inside front 'cat /site/index.html'

say "-- all of it survives the loss of the holder"
expect_exit 0 inside app 'busybox sync /data/seed /fresh/note /fresh /etc/own.conf'
expect_within 90 survives 1 shop
lost=$(holder_of shop_data_dir 1)
host_kill "$lost"
at=$((lost % 3 + 1))
for service in app front; do expect_within 90 running_off "$at" "shop_$service" 1 "$lost"; done
expect_app_has 'seed more note 1 own'
expect_prints 1 inside front 'cat /site/index.html'

say "-- a file without the key binds as before"
sed -i 1d compose.yaml
expect_exit 0 shoal "$at" stack diff plain
grep -q 'data is not sent to the cluster' <<<"$ERR" || unexpected "does not warn of the bind"
