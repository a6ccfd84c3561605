#!/usr/bin/env bash
# One of two managers is only cut off with a volume, and the other takes over with the standby copy. When the
# network returns, the first stops what writes to that volume, and nothing else.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh
. ../lib_two_machines.sh

cluster_up 2
cluster_join 2
make_small_image
for i in 1 2; do expect_exit 0 shoal "$i" image import "$WORK/image.tar" web:1; done
expect_exit 0 shoal 1 volume create data
expect_exit 0 shoal 1 service create --name db --stop-signal KILL --mount type=volume,source=data,target=/data web:1 sleep 1d
write_row 1 first
expect_exit 0 shoal 1 volume standby data h2
expect_exit 0 shoal 1 container run -d -v data:/data web:1 sleep 2d
expect_exit 0 shoal 1 container run -d -v data:/data:ro web:1 sleep 3d
expect_settled

ip -n "$CLUSTER-sw" link set p1 nomaster
expect_success '^data +standby +last updated .* ago +continues' shoal 2 recover --take-over --yes
expect_row 2 first
expect_exit 0 runs_command 1 'sleep 1d'

ip -n "$CLUSTER-sw" link set p1 master br0
expect_within 60 runs_no_command 1 'sleep 1d'
expect_within 60 runs_no_command 1 'sleep 2d'
expect_exit 0 runs_command 1 'sleep 3d'
write_row 2 second
