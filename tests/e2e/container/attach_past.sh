#!/usr/bin/env bash
# An attach with logs=1 and stream=1 gets each byte once, whenever the container starts, writes and exits.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need python3
cluster_up 1
make_small_image
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null
mkdir "$WORK/shared"
expect_exit 0 python3 attach_past.py "$WORK/1/run/shoal.sock" "$WORK/shared"
say "ok"
