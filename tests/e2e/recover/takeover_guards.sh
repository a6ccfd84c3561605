#!/usr/bin/env bash
# A worker of a larger cluster cannot take over, and an ordinary new cluster does not pass for a takeover.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh
. ../lib_two_machines.sh

needs_mirrors
cluster_up 3
cluster_join 1
expect_settled
daemon_stop 1
daemon_restart 2 TERM
expect_within 60 finds 2 no_manager
expect_error 'this cluster has more' shoal 2 recover --take-over --yes
daemon_start 1
expect_settled

say "-- a worker that leaves and makes its own cluster does not stop the manager"
expect_exit 0 shoal 3 leave
expect_exit 0 shoal 1 node rm --force h3
make_small_image
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 1 volume create data
mirrored_db 1
expect_mirror_on 2
expect_success 'this client is too old' api 2 POST '/swarm/leave?force=1&takeover=1'
expect_exit 0 shoal 2 leave --force
expect_exit 0 shoal 2 init --advertise-addr "$(address 2)"
expect_match_within 60 '"RefusedLinks"' api 1 GET /health/cluster
expect_within 60 node_is 1 2 down
write_row 1 alone
expect_exit 0 node_is 1 1 active
