#!/usr/bin/env bash
# A node's images, containers and records are on its disk before anything relies on them.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ./lib_flushes.sh

watched cluster_up 1
make_small_image
cd "$WORK"
layer_is_named='create */layers/chain/*'

say "-- a layer has a name only when its files are on disk"
expect_exit 0 shoal 1 image import image.tar web:1
expect_flush 'write */root/bin/busybox' 'write-back */root/bin/busybox'
expect_flush 'write */layers/*/root/*' 'syncfs */layers' "$layer_is_named"
expect_flush "$layer_is_named" 'flush */layers/chain'
expect_flush '' 'flush */blobs/tmp/+([0-9])' 'rename * */blobs/sha256/*'
expect_flush 'rename * */blobs/sha256/*' 'flush */blobs/tmp/+([0-9])' 'rename * */blobs/outlines/*'
expect_saved '*' references
expect_exit 0 shoal 1 image save -o saved.tar web:1
expect_exit 0 shoal 1 image rm web:1
expect_exit 0 shoal 1 image prune --all
forget_calls
expect_exit 0 shoal 1 image load -i saved.tar
expect_flush 'write */layers/*/root/*' 'syncfs */layers' "$layer_is_named"

say "-- so has a layer that is built"
mkdir app
echo text >app/file
printf 'FROM web:1\nCOPY file /\n' >app/Dockerfile
forget_calls
expect_exit 0 shoal 1 image build -t web:2 app
expect_flush '' 'syncfs */layers' "$layer_is_named"
expect_flush "$layer_is_named" 'flush */layers/chain' 'rename * */references'

say "-- containers and networks"
expect_exit 0 shoal 1 container run --network none --name once web:1 echo
expect_saved 'containers/*' spec
expect_success Id api 1 POST /networks/create '{"Name":"back"}'
expect_saved state local

say "-- the client's list of clusters"
XDG_CONFIG_HOME=$WORK/config expect_exit 0 watched "$SHOAL" cluster use default
expect_saved '*' current

say "-- the history and the figures of usage"
cluster_join
expect_exit 0 shoal 1 service create -d --name job --mode replicated-job --restart-condition none web:1 sh -c 'exit 7'
expect_saved state history
expect_match_within 90 '"Kind":"node"' shoal 1 usage --format json
expect_exit 0 shoal 1 leave --force
expect_saved state timeline
