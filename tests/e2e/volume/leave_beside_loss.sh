#!/usr/bin/env bash
# A holder that leaves does not count on a mirror whose node has just been lost.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
cluster_up 4
make_small_image
cluster_join 1
db_create 2 'exec sleep 1d'
echo kept >"$(data_on 2)/row"
expect_exit 0 shoal 1 node update --availability pause h1
expect_exit 0 shoal 1 volume mirror --size 64M data h3
expect_within 60 synced_mirror_of data 1

say "-- the mirror's node is lost, and not yet down"
host_unplug 3
expect_exit 0 shoal 2 leave
expect_within 60 db_is_on 4
expect_prints kept shoal 1 exec db.1 cat /data/row
