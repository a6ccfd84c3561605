#!/usr/bin/env bash
# Commands in tasks of other nodes: how a task is named, who may ask, output, exit codes, terminals;
# by our own commands and by the stock client.
# shellcheck disable=SC2016 # the shells inside expand
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_exec.sh

exec_up 3 2

say "-- output, errors and exit codes"
expect_exit 5 execute "$task" sh -c 'echo out; echo err >&2; exit 5'
expect_output out
expect_errors err
expect_exit 0 execute -e WHO=me -w /tmp "$task" sh -c 'echo $WHO; pwd'
expect_output "me
/tmp"
expect_error no-such-program execute "$task" no-such-program
expect_exit 126 execute "$task" true "$(head -c 20000 /dev/zero | tr '\0' x)"

say "-- a task by its ID, the beginning of that, its name and slot"
for name in "$task" "${task:0:8}" "$slot" "$slot.$task"; do
    expect_exit 0 execute "$name" echo named
    expect_output named
done
expect_exit 1 execute web.99 echo
expect_match 'No such container: web.99'

say "-- from every manager to every node, from a worker only to its own"
for i in 1 2; do
    for other in $(rows 1 web | cut -d ' ' -f 1); do
        expect_exit 0 shoal "$i" exec "$other" echo "from $i"
        expect_output "from $i"
    done
done
expect_exit 1 shoal 3 exec "$(rows 1 web | grep -wv h3 | head -n 1 | cut -d ' ' -f 1)" echo
expect_match 'No such container'
expect_exit 0 shoal 3 exec "$task" echo

say "-- a terminal"
terminal() { script -qec "$*" /dev/null </dev/null | tr -d '\r'; }
# The client sends its terminal's size after the start.
AWAIT_SIZE="for i in \$(seq 300); do busybox stty size | busybox grep 99 && break; sleep 0.1; done"
expect_exit 0 terminal "stty rows 33 cols 99; $SHOAL --socket $WORK/1/run/shoal.sock exec -it $task sh -c '$AWAIT_SIZE'"
expect_match '33 99'

say "-- detached"
expect_exit 0 execute -d "$task" sleep 4321
within 30 runs_command 3 'sleep 4321' || fail "nothing runs detached"
expect_error 'absent.*not found' execute -d "$task" absent

if command -v docker >/dev/null; then
    say "-- the stock client"
    export DOCKER_HOST=unix://$WORK/1/run/shoal.sock DOCKER_CONFIG=$WORK/docker-config
    id=$(docker inspect --type task --format '{{.Status.ContainerStatus.ContainerID}}' "$task")
    expect_exit 3 docker exec "$id" sh -c 'echo stock; exit 3'
    expect_output stock
    [ "$(echo piped | docker exec -i "$id" cat)" = piped ] || fail "input of the stock client"
    expect_exit 0 terminal "docker exec -it $id echo terminal"
    expect_match terminal # and perhaps an echo of the end of input
else
    say "skipped with the stock client: docker is not installed"
fi
say "commands reach every task"
