#!/usr/bin/env bash
# `shoal service update` does not take the previous tasks for the result of an update that has not begun.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need python3 jq
python3 service_wait.py "$SHOAL" "$WORK"

say "-- but it does not wait for a node that the update skips"
cluster_up 1
cluster_join
make_image
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 1 service create --name web --mode global web:1 sleep 1d
expect_running 1 web 1
expect_exit 0 shoal 1 node update --availability pause h1
expect_exit 0 timeout 60 "$SHOAL" --socket "$WORK/1/run/shoal.sock" service update --force web
