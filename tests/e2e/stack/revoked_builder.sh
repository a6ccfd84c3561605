#!/usr/bin/env bash
# The managers that keep a copy of a built image also know who built it, so the loss of the builder's node
# does not let a rollback bring back the image of a revoked grant.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

cluster_up 3
cluster_join
make_small_image
cd "$WORK"
expect_exit 0 shoal 2 image import image.tar base:1
TOKEN=$(shoal 2 access grant ci --role deploy --stack shop --image base --token)
mkdir app
echo 'services: {web: {build: app, command: [sleep, 1d], stop_signal: KILL, deploy: {update_config: {monitor: 100ms}}}}' >compose.yml
for version in one two; do
    printf 'FROM base:1\nENV VERSION=%s\n' $version >app/Dockerfile
    SHOAL_ACCESS_TOKEN=$TOKEN expect_exit 0 shoal 2 stack deploy -c compose.yml shop
done
host_kill 2
expect_within 60 node_is 3 2 down
expect_exit 0 shoal 3 access revoke ci
expect_error 'shop_web: a revoked grant has built' shoal 3 stack rollback shop
say "the rollback is refused"
