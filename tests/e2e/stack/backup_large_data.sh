#!/usr/bin/env bash
# A stack comes back from its backup although the image that brought its large folder has been pruned.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
need jq restic
for i in 1 2 3; do disk "$WORK/$i/state" 8G ext4; done
DAEMON_OPTIONS+=(--disk-min-free 10m)
cluster_up 3
make_small_image
HOSTS=2 cluster_join 1
for i in 1 2; do expect_exit 0 shoal $i image import "$WORK/image.tar" web:1; done

mkdir -p "$WORK/shop/data" "$WORK/repository"
cd "$WORK/shop"
echo word >password
cat >compose.yaml <<YAML
x-shoal: {survive: true, backup: {repository: $WORK/repository, password-secret: password}}
services:
  app: {image: "web:1", restart: always, stop_signal: KILL, command: [sleep, 1d], deploy: {update_config: {monitor: 100ms}}, volumes: ["./data:/data"]}
secrets: {password: {file: password}}
YAML
head -c 66M /dev/urandom >data/all
prune_large() { shoal "$1" image prune -a >/dev/null && api "$1" GET "/images/json?all=1" | holds 'all(.[]; .Size < 60000000)'; } # HOST

expect_exit 0 shoal 1 stack deploy
expect_volume 1 shop_data_dir Filled=true
for i in 1 2; do expect_within 60 prune_large $i; done
expect_exit 0 shoal 1 stack backup shop

for i in 1 2; do host_kill $i; done
expect_exit 0 shoal 3 init --advertise-addr "$(address 3)"
expect_exit 0 shoal 3 stack restore --repository "$WORK/repository" --password-file password shop
expect_prints "$(sha256sum <data/all)" shoal 3 exec shop_app.1 sh -c 'busybox sha256sum </data/all'
