#!/usr/bin/env bash
# A failed deploy is recorded in the words of its tasks, and so is what only a worker knows.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

scale_timers 25
cluster_up 2
make_small_image
cluster_join 1
for n in 1 2; do expect_exit 0 shoal "$n" image import "$WORK/image.tar" web:1; done

deploy() { # COMMAND CHECK
    cat >"$WORK/compose.yaml" <<Y
services:
  web:
    image: web:1
    command: [sh, -c, "$1"]
    stop_signal: KILL
    healthcheck: {test: "$2", interval: 300ms, retries: 2}
    deploy: {update_config: {monitor: 1s}, rollback_config: {monitor: 1s}}
Y
    shoal 1 stack deploy -c "$WORK/compose.yaml" app
}

say "-- standalone containers on the worker"
expect_exit 0 shoal 2 run -d --name hungry --memory 16m web:1 sh -c 'x=aaaaaaaa; while :; do x=$x$x; done'
expect_exit 0 shoal 2 run -d --name loop --restart always web:1 sh -c 'sleep 4; exit 3'
expect_exit 1 shoal 2 run --name once web:1 sh -c 'exit 1'
expect_exit 0 shoal 2 run -d --name stopped --restart always web:1 sleep 1d
expect_exit 0 shoal 2 container kill stopped

say "-- containers that lose a child for lack of memory; the last one exits soon afterwards"
lose_child='(a=x; while :; do a=$a$a; done)'
create() { expect_exit 0 shoal 1 service create -d --limit-memory 32M --stop-signal KILL --constraint node.hostname==h2 --name "$@"; }
expect_exit 0 shoal 2 run -d --name parent --memory 32m web:1 sh -c "$lose_child; exec sleep 1d"
create child web:1 sh -c "$lose_child; exec sleep 1d"
create doomed --restart-condition none web:1 sh -c "$lose_child; sleep 10; exit 1"

say "-- two failed deploys, and a good one at once"
expect_exit 0 deploy 'sleep 1d' 'exit 0'
expect_error 'health check: no database' deploy 'sleep 2d' 'echo no database; exit 1'
expect_error 'last lines: starting Fatal error in line 7' deploy 'echo starting; echo Fatal error in line 7; exit 1' 'exit 1'
expect_exit 0 deploy 'sleep 3d' 'exit 0'
expect_match_within 30 'deploy of app: rolled_back: .*health check: no database' shoal 1 history
expect_match_within 30 'deploy of app: rolled_back: .*Fatal error in line 7' shoal 1 history

say "-- the containers are in the history and in doctor"
expect_match_within 60 'began +container hungry on h2 ran out of memory' shoal 1 history
expect_match_within 60 'began +container loop on h2 exited with 3, and keeps failing' shoal 1 history
expect_match_within 60 'a task of service doomed on h2 ran out of memory' shoal 1 history
expect_exit 0 shoal 1 service rm doomed
expect_success 'container loop on h2' shoal 1 doctor
expect_absent 'container (once|stopped)|service app_web keeps failing' shoal 1 history
expect_match_within 90 'began +container child\.1 on h2 ran out of memory' shoal 1 history
expect_match_within 60 'began +container parent on h2 ran out of memory' shoal 1 history

say "-- no kill is told again, after a restart of the daemon or at a later exit"
daemon_restart 2 TERM
# The kill in this container is reported no earlier than a repeated one would be.
expect_exit 0 shoal 2 run -d --name later --memory 32m web:1 sh -c "sleep 3; $lose_child; echo lost; exec sleep 1d"
expect_match_within 60 '^lost$' shoal 2 container logs later
expect_exit 0 shoal 2 container kill parent
expect_match_within 90 'container later on h2 ran out of memory' shoal 1 history
expect_absent 'container doomed|container (child\.1|parent|hungry) .*the last of' shoal 1 history
