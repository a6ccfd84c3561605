#!/usr/bin/env bash
# A daemon that stops during `leave` does not abandon the containers of its tasks.
set -eu
cd "$(dirname "$0")"
. ../lib_local.sh

local_up 1
cluster_join 1
mkdir "$WORK/notes"
expect_exit 0 shoal 1 service create -d --name slow --stop-grace-period 5m --mount "type=bind,src=$WORK/notes,dst=/notes" web:1 \
    sh -c 'trap ": >/notes/asked" TERM; : >/notes/ready; until [ -e /notes/end ]; do sleep 0.1; done'
expect_within 60 test -e "$WORK/notes/ready"
shoal 1 leave --force >/dev/null 2>&1 &
leave=$!
expect_within 30 test -e "$WORK/notes/asked"
daemon_stop 1 TERM
! wait $leave || fail "the interrupted leave reports success"

daemon_return 1
expect_within 30 shoal 1 service inspect slow
touch "$WORK/notes/end"
expect_exit 0 shoal 1 leave --force
expect_prints '' docker ps -aq
