#!/usr/bin/env bash
# A client that stops reading neither delays nor hides the end of a container or task. It gets all output later, or fails.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need docker
cluster_up 2
make_small_image
cluster_join 1
for i in 1 2; do expect_exit 0 shoal $i image import "$WORK/image.tar" web:1; done
export DOCKER_CONFIG=$WORK/docker-config

# stall NAME COMMAND..: nobody reads the command's output after its first byte, until `resume NAME`.
stall() {
    local at=$WORK/$1.client
    {
        code=0
        "${@:2}" 2>"$at.errors" || code=$?
        echo $code >"$at.code"
    } | { dd bs=1 count=1 status=none && within 200 test -e "$at.resumed" && cat; } >"$at.output" &
    expect_within 60 test -s "$at.output"
    echo $! >"$at.pid"
}
resume() { # NAME: prints the command's exit code and errors
    : >"$WORK/$1.client.resumed"
    expect_within 60 ended "$(cat "$WORK/$1.client.pid")"
    cat "$WORK/$1.client".{code,errors}
}
is_blocked() { # HOST CONTAINER: its program waits for room in its pipe or terminal
    local first
    first=$(shoal "$1" container logs "$2" | wc -c) && sleep 0.5 && [ "$first" -gt 100000 ] &&
        [ "$(shoal "$1" container logs "$2" | wc -c)" = "$first" ]
}
expect_whole_log() { shoal "$1" container logs "$2" | cmp - "$WORK/$2.client.output" || fail "the client of $2 lacks output"; }
FLOOD='seq 100000000'

say "-- a kill is seen at once, and the client still gets all output"
stall pipe shoal 1 run --name pipe web:1 sh -c "$FLOOD"
stall terminal docker_on 1 run -t --name terminal web:1 sh -c "$FLOOD"
for name in pipe terminal; do
    expect_within 60 is_blocked 1 $name
    expect_exit 0 shoal 1 container kill $name
    expect_prints 137 timeout 20 "$SHOAL" --socket "$WORK/1/run/shoal.sock" container wait $name
    expect_prints 137 resume $name
done
expect_whole_log 1 pipe

say "-- a program can finish its output when it is stopped; a client that loses some of it fails"
last_words() { echo "trap '$1; exit 0' TERM; echo ready; while :; do sleep 0.1; done"; } # COMMAND
MANY='head -c 8000000 /dev/zero'
stall few shoal 1 run --name few web:1 sh -c "$(last_words 'seq 300000')"
stall own shoal 1 run --name own web:1 sh -c "$(last_words "$MANY")"
stall own_terminal shoal 1 run -t --name own_terminal web:1 sh -c "$(last_words "$MANY")"
stall stock docker_on 1 run --name stock web:1 sh -c "$(last_words "$MANY")"
stall stock_terminal docker_on 1 run -t --name stock_terminal web:1 sh -c "$(last_words "$MANY")"
stops=()
for name in few own own_terminal stock stock_terminal; do
    docker_on 1 stop -t 100 $name >/dev/null &
    stops+=($!)
done
for pid in "${stops[@]}"; do wait "$pid"; done
expect_prints $'0\n0\n0\n0\n0' docker_on 1 wait few own own_terminal stock stock_terminal
expect_prints 0 resume few
expect_whole_log 1 few
for name in own own_terminal stock stock_terminal; do
    expect_success 'output of container .* is incomplete' resume $name
    [ "$(cat "$WORK/$name.client.code")" != 0 ] || fail "the client of $name succeeds without all output"
done

say "-- an update replaces a task that has a stalled client"
create() { shoal 1 service create -d --constraint node.hostname==h2 "$@"; }
container_of() { docker_on 2 ps -q --filter "name=$1" | grep .; }
expect_exit 0 create --name web --update-monitor 1ms --stop-grace-period 1s web:1 sh -c 'while :; do seq 30000; sleep 0.1; done'
expect_within 60 container_of web
stall web docker_on 2 attach --no-stdin "$(container_of web)"
expect_within 60 is_blocked 2 "$(container_of web)"
expect_exit 0 timeout 60 "$SHOAL" --socket "$WORK/1/run/shoal.sock" service update --force --args 'sleep 1d' web
expect_absent '^0$' resume web

say "-- a short grace period is left to the task"
expect_exit 0 create --name brief --update-monitor 1ms --stop-grace-period 4s web:1 sh -c "trap '$MANY; exit 0' TERM; while :; do echo waiting; sleep 0.1; done"
expect_within 60 container_of brief
brief=$(container_of brief)
stall brief docker_on 2 attach --no-stdin "$brief"
expect_exit 0 shoal 1 service update --force --args 'sleep 1d' brief
expect_prints 0 docker_on 2 wait "$brief"
expect_success 'is incomplete' resume brief

say "-- a task ends by itself although a client has stalled"
expect_exit 0 create --name job --mode replicated-job web:1 sh -c "until [ -e /tmp/go ]; do echo waiting; sleep 0.1; done; $MANY"
expect_within 60 container_of job
stall job docker_on 2 attach --no-stdin "$(container_of job)"
expect_exit 0 docker_on 2 exec "$(container_of job)" sh -c ': >/tmp/go'

say "-- meanwhile, the same through a manager: the stalled client of a one-off command gets all output"
stall one_off shoal 1 service run web sh -c "trap 'seq 600000; exit 3' TERM; echo ready; while :; do sleep 0.1; done"
one_off=$(docker_on 2 ps -ql)
expect_exit 0 docker_on 2 stop -t 100 "$one_off"
expect_prints 3 resume one_off
{ echo ready && seq 600000; } | cmp - "$WORK/one_off.client.output" || fail "the one-off command's output is cut"

expect_within 90 prints_no . docker_on 2 ps -q --filter name=job
expect_success 'is incomplete' resume job
[ "$(cat "$WORK/job.client.code")" != 0 ] || fail "the job's client succeeds without all output"
say "no client was in the way"
