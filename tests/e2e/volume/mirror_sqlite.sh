#!/usr/bin/env bash
# SQLite with its default settings keeps its last commit in a failover, and only its own directory pays for that.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
need sqlite3 lsattr
# SQLite resolves links in a path, so it runs among the host's mounts.
sqlite_on() { nsenter -t "$(cat "$WORK/$1/mounts.pid")" -m sqlite3 "$(data_on "$1")/db/rows" "${@:2}"; }
cluster_up 3
make_small_image
cluster_join 1
db_create 2 'sleep 1d'
expect_exit 0 shoal 1 volume mirror --size 32M data h3
expect_mirror_on 3
expect_within 60 db_is_on 2
mkdir "$(mounted_on 2)"/{db,files}
: >"$(mounted_on 2)/files/journal"
expect_exit 0 sqlite_on 2 'create table t (n)' 'insert into t values (1)' ".system kill -STOP $(mirror_pid 2 | xargs)"
host_kill 2
expect_within 60 db_is_on 3
expect_prints 1 sqlite_on 3 'select count(*) from t'
expect_absent '^-*D' lsattr -d "$(mounted_on 3)/files"
say "the commit has outlived its machine"
