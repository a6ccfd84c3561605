#!/usr/bin/env bash
# A restart keeps a container that was started with --rm; any other exit removes it.
set -eu
cd "$(dirname "$0")"
. ../lib_local.sh

local_up 1
nothing_left() { local left; left=$(docker ps -aq && docker volume ls -q) && [ -z "$left" ]; }

say "-- it keeps its volume, and a wait for its removal goes on"
mkdir "$WORK/signs"
# It stops when the test lets it.
expect_exit 0 docker run -d --rm --name db -v /data --mount "type=bind,src=$WORK/signs,dst=/signs" web:1 sh -c '
    trap "touch /signs/stopping; until rm /signs/go; do sleep 0.05; done; exit 3" TERM
    echo start >>/data/starts; sleep 1d & wait'
started() { [ "$(docker exec db cat /data/starts | wc -l)" = "$1" ]; } # TIMES
post() { exec curl -s --unix-socket "$WORK/1/run/shoal.sock" -X POST "http://shoal/containers/db/$1" "${@:2}"; }
expect_within 30 started 1
post 'wait?condition=removed' -D "$WORK/wait.head" -o "$WORK/wait.body" &
waiter=$!
expect_within 30 test -s "$WORK/wait.head"
expect_exit 0 docker restart -t 0 db
expect_within 30 started 2

say "-- a client that hangs up does not leave it stopped"
post 'restart?t=600' &
client=$!
expect_within 30 test -e "$WORK/signs/stopping"
kill "$client"
wait "$client" || true
touch "$WORK/signs/go"
expect_within 30 started 3

say "-- a stop and a start are events, also of its network"
events() { docker events --until "$(date +%s.%N)" -f "type=$1" --format '{{.Action}}' | grep -v '^exec' | xargs; }
expect_match_within 30 '^create start( kill die stop start restart){2}$' events container
expect_success 'connect( disconnect connect){2}$' events network

say "-- the next exit removes it"
touch "$WORK/signs/go"
expect_exit 0 docker stop -t 600 db
expect_within 30 nothing_left
wait "$waiter"
expect_prints 3 jq .StatusCode "$WORK/wait.body" # the first exit had 137

say "-- the next daemon completes a restart"
expect_exit 0 docker run -d --rm --name db -v /data --mount "type=bind,src=$WORK/signs,dst=/signs" web:1 sh -c '
    trap "touch /signs/stopping; until rm /signs/go; do sleep 0.05; done; exit 3" TERM
    echo start >>/data/starts; sleep 1d & wait'
expect_within 30 started 1
rm "$WORK/signs/stopping"
post 'restart?t=600' >/dev/null &
client=$!
expect_within 30 test -e "$WORK/signs/stopping"
daemon_stop 1 KILL
wait "$client" || true
touch "$WORK/signs/go"
expect_within 30 test ! -e "$WORK/signs/go"
daemon_start 1
expect_within 30 started 2
expect_exit 0 docker kill db
expect_within 30 nothing_left

say "-- a restart that cannot start it removes it"
mkdir "$WORK/lost"
expect_exit 0 docker run -d --rm --name db -v /data --mount "type=bind,src=$WORK/lost,dst=/lost" web:1 sleep 1d
rmdir "$WORK/lost"
expect_error lost docker restart -t 0 db
expect_within 30 nothing_left
