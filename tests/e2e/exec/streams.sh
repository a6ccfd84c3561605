#!/usr/bin/env bash
# Much input and output between nodes: nothing is lost, and a slow reader holds up its own command
# only. The same for logs.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_exec.sh

exec_up 2 1

say "-- a command has the OOM score of its container"
shoal 1 run -d --name scored --network none --oom-score-adj 300 web:1 sleep 1d >/dev/null
expect_prints 300 shoal 1 container exec scored cat /proc/self/oom_score_adj

say "-- input, and much of it in both directions"
[ "$(echo through | execute -i "$task" cat)" = through ] || fail "a line"
head -c 8000000 /dev/urandom >"$WORK/bytes"
execute -i "$task" cat <"$WORK/bytes" >"$WORK/back"
cmp "$WORK/bytes" "$WORK/back" || fail "what comes back differs"
[ "$(execute "$task" sh -c 'head -c 3000000 /dev/zero' | wc -c)" = 3000000 ] || fail "output is cut"
# More than any buffer, while the command does not read yet.
[ "$(execute -i "$task" sh -c 'sleep 0.3; cat' <"$WORK/bytes" | wc -c)" = 8000000 ] || fail "late input is cut"

say "-- a slow reader holds up its own command only"
mkfifo "$WORK/slow"
execute_alone "$task" cat /dev/zero >"$WORK/slow" &
reader=$!
exec 9<"$WORK/slow"
for _ in 1 2 3 4 5; do
    expect_exit 0 timeout 10 "$SHOAL" --socket "$WORK/1/run/shoal.sock" exec "$task" echo quick
    expect_output quick
done
node_is 1 2 ready || fail "the node of a full terminal is lost"
within 5 runs_command 2 'cat /dev/zero' || fail "the command has gone"
exec 9<&-
wait $reader 2>/dev/null || true
within 10 runs_no_command 2 'cat /dev/zero' || fail "a command outlives its reader"

say "-- logs of another node, more than a window of them"
shoal 1 service create -d --name talker --constraint node.hostname==h2 --stop-grace-period 0s web:1 \
    sh -c 'seq 1 60000; exec sleep 1d' >/dev/null
logged() { [ "$(timeout 10 "$SHOAL" --socket "$WORK/1/run/shoal.sock" service logs talker | wc -l)" = 60000 ]; }
within 30 logged || fail "logs of another node stop in the middle"

say "-- output that cannot be written fails the command"
to_full_disk() { timeout 60 "$SHOAL" --socket "$WORK/1/run/shoal.sock" "$@" >/dev/full; }
for words in 'service logs talker' 'service logs --follow talker' 'events --since 1h' 'service inspect talker' --version; do
    # shellcheck disable=SC2086 # several words
    expect_exit 1 to_full_disk $words
    expect_match 'the output is incomplete'
done

say "-- a closed standard output discards, and cuts nothing else short"
shoal 1 service create -d --name both --constraint node.hostname==h2 --stop-grace-period 0s web:1 \
    sh -c 'seq 1 60000; echo last >&2; exec sleep 1d' >/dev/null
has_last() { timeout 10 "$SHOAL" --socket "$WORK/1/run/shoal.sock" service logs both 2>&1 >&- | grep last; }
within 30 has_last || fail "a closed standard output ends the logs"

say "-- logs of several tasks, more than all buffers of them"
shoal 1 service create -d --name crowd --replicas 8 --constraint node.hostname==h2 --stop-grace-period 0s web:1 \
    sh -c "yes $(printf '%099d' 0) | head -n 9999; echo end; exec sleep 1d" >/dev/null
all_written() { [ "$(shoal 1 service logs -n 1 crowd | grep -c 'end$')" = 8 ]; }
within 60 all_written || fail "the tasks have not written their lines"
shoal 1 service logs crowd | while read -r _; do echo; done >"$WORK/crowd" # a slow reader
[ "$(wc -l <"$WORK/crowd")" = 80000 ] || fail "only $(wc -l <"$WORK/crowd") of 80000 lines"

say "-- a log that breaks off fails the command"
mkfifo "$WORK/cut"
shoal 1 service logs crowd >"$WORK/cut" 2>"$WORK/cut-errors" &
reader=$!
exec 9<"$WORK/cut"
read -r _ <&9
daemon_kill 2
cat <&9 >/dev/null
exec 9<&-
if wait $reader; then fail "a part of the logs looks like all of them"; fi
grep -q 'error from daemon.* on node h2' "$WORK/cut-errors" || fail "no cause is given: $(cat "$WORK/cut-errors")"
grep -q 'the logs are incomplete' "$WORK/cut-errors" || fail "it looks like a crash: $(cat "$WORK/cut-errors")"

say "-- other clients get a complete answer, whose last frame is an error"
expect_exit 0 curl -sS -o "$WORK/frames" -A '' --unix-socket "$WORK/1/run/shoal.sock" 'http://localhost/services/web/logs?stdout=1&stderr=1&follow=0'
grep -aq 'error from daemon.* on node h2' "$WORK/frames" || fail "the answer does not name the node"
expect_error 'error from daemon in stream: the logs are incomplete' docker_on 1 service logs web
say "nothing is lost on the way"
