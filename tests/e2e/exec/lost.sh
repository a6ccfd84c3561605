#!/usr/bin/env bash
# Commands in tasks of other nodes when somebody goes away: a command is killed with its client, with
# the manager that asked and with the link between the nodes; a detached one stays. And a node limits how
# many it runs for others.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_exec.sh

SERVED_MAX=$(sed -n 's/^#define TASK_EXEC_SERVED_MAX \([0-9]*\).*/\1/p' ../../../node/worker/peer/task_exec.h)
exec_up 2 1

say "-- the client goes away"
execute -d "$task" sleep 4321
execute_alone "$task" sleep 1234 &
client=$!
within 30 runs_command 2 'sleep 1234' || fail "it does not run"
kill -9 $client
within 10 runs_no_command 2 'sleep 1234' || fail "a command outlives its client"

say "-- the manager goes away"
execute_alone "$task" sleep 2345 2>/dev/null &
client=$!
within 30 runs_command 2 'sleep 2345' || fail "it does not run"
daemon_kill 1
within 10 runs_no_command 2 'sleep 2345' || fail "a command outlives the manager that asked for it"
wait $client 2>/dev/null || true
runs_command 2 'sleep 4321' || fail "a detached command does not outlive its manager"
daemon_start 1
within 20 execute "$task" echo || fail "no command runs after the manager's return"

say "-- no more than a node is willing to run for others"
# Four at a time: the start of all clients at once can keep a daemon from the processor until its link times out.
seq "$SERVED_MAX" | xargs -P 4 -I {} "$SHOAL" --socket "$WORK/1/run/shoal.sock" exec -d "$task" sleep 5432 ||
    fail "a command below the limit is refused"
full() { ! execute "$@" 2>"$WORK/errors" && grep -qw "$SERVED_MAX" "$WORK/errors"; }
full "$task" echo || fail "there is no limit: $(cat "$WORK/errors")"
full -d "$task" echo || fail "a detached command is refused in silence: $(cat "$WORK/errors")"
for pid in $(group_pids "/$GROUP/h2/*"); do
    ! grep -qsa 5432 "/proc/$pid/cmdline" || kill "$pid"
done
within 10 execute "$task" echo || fail "the limit stays"

say "-- the node goes away"
execute_alone "$task" sleep 3456 2>"$WORK/lost" &
client=$!
within 30 runs_command 2 'sleep 3456' || fail "it does not run"
ip -n "$CLUSTER-2" link set eth0 down
status=0
wait $client || status=$?
[ $status = 255 ] || fail "the lost command ends with $status: $(cat "$WORK/lost")"
grep -q 'lost connection to node h2' "$WORK/lost" || fail "its message: $(cat "$WORK/lost")"
within 10 runs_no_command 2 'sleep 3456' || fail "a command outlives the link"
say "commands end with those who asked for them"
