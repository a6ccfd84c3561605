#!/usr/bin/env bash
# A rewind exits with 1 if its service starts on the old data and crashes within its monitor time.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
disk "$WORK/1/state" 1G ext4
DAEMON_OPTIONS+=(--disk-min-free 10m)
cluster_up 1
cluster_join 1
make_small_image
expect_exit 0 shoal 1 image import "$WORK/image.tar" base:1
deploy() { # VERSION
    shoal 1 stack deploy -c - app <<END
x-shoal: {survive: true}
services:
  db:
    {image: "base:1", environment: {VERSION: "$1"}, volumes: ["data:/data"], stop_signal: KILL,
     command: [sh, -c, '[ $1 = 1 ] || busybox rm -f /data/bad; [ ! -e /data/bad ] || { sleep 1; exit 3; }; exec sleep 1d']}
volumes: {data: {}}
END
}
expect_exit 0 deploy 1
expect_exit 0 shoal 1 exec app_db.1 sh -c 'echo >/data/bad; busybox sync /data/bad'
expect_exit 0 deploy 2
with_bad_file=$(api 1 GET /stacks/app | jq -er '.Revisions[-1].PointAt')
expect_exit 0 deploy 1
expect_error 'the data is in place, but service app_db is not ready' shoal 1 stack rewind --yes --to "$with_bad_file" app
expect_exit 0 shoal 1 stack rewind --yes --undo app
say "a rewind succeeds only if its services do"
