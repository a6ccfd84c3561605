#!/usr/bin/env bash
# A large folder of data fills its volume once. The cluster then does without the image that has brought it, and no
# service starts on an empty volume for that reason.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
need jq
for i in 1 2 3; do disk "$WORK/$i/state" 8G ext4; done
DAEMON_OPTIONS+=(--disk-min-free 10m)
cluster_up 3
make_small_image
cluster_join
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 1 image save -o "$WORK/saved.tar" web:1
for i in 2 3; do expect_exit 0 shoal $i image load -i "$WORK/saved.tar"; done

mkdir -p "$WORK/shop/data/photos"
cd "$WORK/shop"
cat >compose.yaml <<'YAML'
x-shoal: {survive: true}
services:
  app: {image: "web:1", restart: always, stop_signal: KILL, command: [sleep, 1d], deploy: {update_config: {monitor: 100ms}}, volumes: ["./data:/data"]}
YAML
head -c 66M /dev/urandom >data/photos/all
echo 1 >data/app.conf
# shellcheck disable=SC2016 # the container expands
expect_app_has() { expect_match_within 90 "^$1 69206016\$" shoal 1 exec shop_app.1 sh -c 'echo $(cat /data/app.conf) $(busybox wc -c </data/photos/all)'; }
has_large_image() { api "$1" GET "/images/json?all=1" | holds "any(.[]; .Size > 60000000)"; }
prune_all() { # it fails while a node keeps the large image
    local i
    for i in 1 2 3; do shoal $i image prune -a >/dev/null && ! has_large_image $i || return 1; done
}
takes_little() { [ "$(du -sm "$WORK/$1/state/runtime/layers" | cut -f 1)" -lt 30 ]; } # the build cache too
remove_volume() { # a former holder keeps the name for a moment after its last container
    for i in 1 2 3; do shoal $i container prune; done && shoal 1 volume rm --node "h$(holder_of shop_data_dir 1)" shop_data_dir
}

say "-- the files go straight into the mirrored volume, and then their image can be pruned"
expect_exit 0 shoal 1 stack deploy
expect_app_has 1
expect_volume 1 shop_data_dir Filled=true
expect_prints 1 eval 'shoal 1 service ps -q shop_app | wc -l'
expect_exit 0 has_large_image 1
expect_within 60 prune_all
for i in 1 2 3; do expect_within 30 takes_little $i; done

say "-- no deploy sends them again, but edits arrive, and so does a rollback"
expect_prints 'no changes' shoal 1 stack diff
expect_absent sending shoal 1 stack deploy
echo 2 >data/app.conf
expect_exit 0 shoal 1 stack deploy
expect_app_has 2
expect_exit 1 has_large_image 1
expect_exit 0 shoal 1 stack rollback shop
expect_app_has 1

say "-- the task starts on the other node without the image"
expect_exit 0 shoal 1 volume move shop_data_dir "h$(synced_mirror_of shop_data_dir 1)"
expect_app_has 1

say "-- a task on a new volume says what to do, and the deploy sends the folder again"
expect_exit 0 shoal 1 service scale shop_app=0
expect_settled
expect_within 60 remove_volume
expect_exit 0 shoal 1 service scale -d shop_app=1
expect_match_within 90 'volume shop_data_dir: it is empty.*shoal stack deploy' shoal 1 service ps shop_app
mv data/photos/all "$WORK/all"
expect_match_within 1 'your copy lacks most of them' eval 'shoal 1 stack diff 2>&1 || true'
mv "$WORK/all" data/photos/all
expect_exit 0 shoal 1 stack deploy
expect_app_has 2
expect_volume 1 shop_data_dir Filled=true
expect_within 60 prune_all

say "-- a clone, and a stack that is deployed again over its volume, need no image"
echo 3 >data/app.conf
expect_exit 0 shoal 1 stack deploy # it makes a point, and the last one was of the empty volume
expect_exit 0 shoal 1 stack clone shop trial
expect_prints 69206016 shoal 1 exec trial_app.1 sh -c 'busybox wc -c </data/photos/all'
expect_exit 0 shoal 1 stack rm shop
expect_absent sending shoal 1 stack deploy
expect_app_has 3

say "-- without its volume, a removed stack gets the folder again"
expect_exit 0 shoal 1 stack rm shop
expect_settled
expect_within 60 remove_volume
expect_exit 0 shoal 1 stack deploy
expect_app_has 3
