#!/usr/bin/env bash
# A leader whose disk for volumes turns read-only, and a worker without TCP, are named and worked around.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

inside() { nsenter -t "$(cat "$WORK/1/mounts.pid")" -m "$@"; }
follows() { leads 2 2 || leads 2 3; }

need jq
cluster_up 4
volumes=$WORK/1/state/runtime/volumes
daemon_stop 1
inside mount -t tmpfs -o X-mount.mkdir none "$volumes"
daemon_start 1
cluster_join 3
make_small_image
expect_exit 0 shoal 2 image import "$WORK/image.tar" web:1
for n in 2 3; do expect_within 30 node_is 1 $n reachable; done
expect_within 30 inside test -e "$volumes/.probe"
expect_absent probe shoal 1 volume ls

expect_within 30 inside mount -o remount,ro "$volumes" # It is busy while the probe writes.
host 4 nft 'add table inet wall; add chain inet wall in { type filter hook input priority 0; }
    add rule inet wall in meta l4proto tcp drop'
expect_exit 0 shoal 2 service create -d --name web --replicas 4 --stop-signal KILL web:1 sleep 1d
expect_match_within 60 'h1 +ready .*disk fails \(began' shoal 2 node ls
expect_match_within 60 'h4 +ready .*no link \(began' shoal 2 node ls
expect_within 60 follows
expect_within 60 running_off 2 web 4 4
expect_error 'error: node h1: disk fails since .*Read-only file system' shoal 2 doctor

inside mount -o remount,rw "$volumes"
host 4 nft delete table inet wall
expect_match_within 60 'disk fails \(over' shoal 2 node ls
expect_match_within 60 'no link \(over' shoal 2 node ls
say ok
