#!/usr/bin/env bash
# Commands that wait for operations of different kinds outlast a restart of their daemon, and Ctrl-C ends only the command.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
cluster_up 3
make_small_image
cluster_join 2
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
cd "$WORK"
mkdir gate
GATED='until [ -e /gate/open ]; do sleep 0.1; done'
job() { # NAME HOST [OPTION..]: the words of a command for a job that ends when the gate opens
    JOB=(service create --name "$1" --constraint "node.hostname==h$2" "${@:3}" --mode replicated-job
        --mount "type=bind,source=$WORK/gate,target=/gate" web:1 sh -c "$GATED")
}
cat >compose.yaml <<STACK
name: app
services:
  job:
    image: web:1
    command: sh -c '$GATED'
    volumes: ["$WORK/gate:/gate"]
    deploy: {mode: replicated-job, placement: {constraints: [node.hostname==h1]}}
STACK

# The command writes to the file NAME. A shell would make it ignore Ctrl-C.
declare -A pids
begin() { # NAME PATTERN ARGUMENT..: returns once it has printed a match
    env --default-signal=INT "$SHOAL" --socket "$WORK/1/run/shoal.sock" "${@:3}" >"$1" 2>&1 &
    pids[$1]=$!
    expect_within 60 grep -qE "$2" "$1"
}
ends_with() { # NAME CODE PATTERN
    local code=0
    wait "${pids[$1]}" || code=$?
    [ "$code" = "$2" ] && grep -qE "$3" "$1" || fail "$1 has exited with $code: $(cat "$1")"
}

say "-- Ctrl-C and --detach leave the operation running"
job left 2
begin left '0 of 1 tasks' "${JOB[@]}"
kill -INT "${pids[left]}"
ends_with left 130 'the operation continues; .shoal operation wait update:'
id=$(sed -n 's/.*shoal operation wait \(.*\). follows it/\1/p' left)
expect_match_within 60 'h2 +complete +running' shoal 1 service ps left
expect_success '^update:left:1 +in_progress' shoal 1 operation ls
expect_exit 0 shoal 1 operation ls --format json
jq -es 'any(.ID == "update:left:1" and .STATE == "in_progress")' <<<"$OUT" >/dev/null || unexpected "lacks the update"
job detached 1 --detach
expect_exit 0 shoal 1 "${JOB[@]}"
expect_errors ""

say "-- all kinds outlast a restart"
daemon_stop 3 TERM # The rotation waits for it.
begin followed 'in_progress' operation wait "$id"
job created 1
begin created '0 of 1 tasks' "${JOB[@]}"
begin deploy 'app_job: creating' stack deploy
begin drain 'waiting for 1 task' node update --availability drain --wait h2
begin rotation '2 of 3 nodes' ca --rotate
daemon_stop 1 KILL
sleep 1 # Every command looks five times a second, so each finds no daemon.
daemon_start 1
daemon_start 3
: >gate/open
ends_with followed 0 '^update:left:1: done'
ends_with created 0 '1 of 1 tasks completed'
ends_with deploy 0 'app_job: completed'
ends_with drain 0 'h2 runs no task'
ends_with rotation 0 'The old root is no longer trusted'

say "-- what has ended or never was is not waited for"
expect_success '^deploy:app:1: done' shoal 1 operation wait deploy:app
expect_error 'unknown' shoal 1 operation wait move:absent
expect_error 'KIND:TARGET' shoal 1 operation wait nonsense
expect_error 'KIND:TARGET' shoal 1 operation wait ''
expect_error 'not a.* manager' shoal 3 operation wait deploy:app

say "-- a wait may begin while there is no leader, but not without a daemon"
daemon_stop 2 KILL
expect_exit 1 shoal 1 operation ls
shoal 1 operation wait deploy:app >leaderless 2>&1 &
pids[leaderless]=$!
expect_exit 1 shoal 1 operation ls # This fails as late as the first request of the wait.
daemon_start 2
ends_with leaderless 0 '^deploy:app:1: done'
daemon_stop 1 KILL
expect_error 'cannot connect' shoal 1 operation wait deploy:app
