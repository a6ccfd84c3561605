#!/usr/bin/env bash
# A service that crashes the daemon twice is quarantined; other services continue, and it can be changed or
# removed. The crashes are planted by tests/unit/node/daemon/planted_crash.c.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

# shellcheck disable=SC2034 # the library starts it
SHOAL=$SHOAL_BUILD/shoal_planted
need jq
cluster_up 1
make_small_image
cluster_join 1
IMAGE=127.0.0.1:9/web:1 # a registry that refuses at once
shoal 1 image import "$WORK/image.tar" $IMAGE >/dev/null

create() { shoal 1 service create --detach --name "$1" --stop-grace-period 0s --env "CRASH=$2" $IMAGE sleep 1d; }
expect_crash() { # the guard would count it as a failure
    expect_within 60 grep -qs 'ended by SIGABRT' "$WORK/crashes"
    rm "$WORK/crashes"
}
poison() { # NAME PLACE
    create "$1" "$2" >/dev/null 2>&1 || true # the crash may come before the answer
    expect_crash
    rm "$WORK/1/pid"
    daemon_run 1 </dev/null >/dev/null 2>&1 # it may never answer
    expect_crash
    daemon_start 1
}

expect_exit 0 create good no
expect_running 1 good 1
before=$(rows 1 good)

poison planned control
expect_why planned "on h1: quarantined.*planned the service's tasks"
expect_exit 1 shoal 1 doctor
expect_match 'service planned on h1: quarantined'
expect_success 'quarantined' cat "$WORK/1/log"
expect_exit 0 shoal 1 service update --detach --env-add CRASH=no planned
expect_running 1 planned 1
expect_absent 'quarantined' shoal 1 service why planned

poison started agent
expect_task_error started 'quarantined.*ran a task'
expect_why started 'on h1: quarantined.*ran a task'
expect_exit 0 shoal 1 service rm started
expect_within 25 prints_no started shoal 1 service ls

expect_exit 0 api 1 POST /services/create '{"Name":"shown","Mode":{"Replicated":{"Replicas":0}},
    "TaskTemplate":{"ContainerSpec":{"Image":"'$IMAGE'","Env":["CRASH=api"]}}}'
for _ in 1 2; do
    expect_error . shoal 1 service inspect shown
    expect_crash
    daemon_start 1
    expect_ready 1 1
done
expect_error 'quarantined.*showed the service' shoal 1 service inspect shown
expect_success shown shoal 1 service ls
expect_exit 0 shoal 1 service rm shown

expect_absent 'quarantined' shoal 1 doctor
expect_prints "$before" rows 1 good
