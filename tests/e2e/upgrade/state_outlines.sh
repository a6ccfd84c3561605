#!/usr/bin/env bash
# A release without outlines fetches layers that are stored once, and keeps images and containers in a store that has them.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_image.sh

need jq openssl
run_command bash ../lib_build_released.sh b12904fa
[ "$CODE" != 77 ] || skip "$ERR"
[ "$CODE" = 0 ] || fail "$ERR"
NEW=$SHOAL OLD=$OUT
restart_as() { # PROGRAM
    daemon_stop 1
    SHOAL=$1 daemon_start 1
    expect_store 1
}

SHOAL=$OLD cluster_up 2
cluster_join 1
restart_as "$NEW"
base=$(shell_layer) gone=$(random_layer gone 1000000)
image=$(add_image "$ARCH" "$base")
load_image 1 gone:1 "$(add_image "$ARCH" "$gone")"
expect_exit 0 d save -o "$WORK/gone.tar" gone:1
rm "$LAYOUT/blobs/$(digest_of "$gone" | tr : /)"
load_image 1 app:1 "$image"
expect_exit 1 test -e "$(blob_on 1 "$(digest_of "$base")")"
expect_exit 0 d run -d --name kept --network none app:1 sleep 1d
expect_within 60 docker_on 2 pull "localhost:1/app@$(digest_of "$image")"

restart_as "$OLD"
expect_exit 0 d rmi gone:1
expect_exit 0 d exec kept ls
expect_exit 0 d run --rm --network none app:1 ls
load_image 1 app:1 "$image"
expect_exit 0 d save -o "$WORK/app.tar" app:1

restart_as "$NEW"
expect_exit 0 d load -i "$WORK/gone.tar"
expect_exit 0 d save -o "$WORK/both.tar" app:1 gone:1
say "ok"
