#!/usr/bin/env bash
# Containers at a terminal: run in the foreground, attach, wait, resize; by our own commands and by the
# stock client.
# shellcheck disable=SC2016 # the shells inside expand
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq script
cluster_up 1
make_small_image
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null

none_left() { prints_no . shoal 1 container ps -aq; }
# pty COMMAND: at a terminal, where nobody types
pty() { script -qec "$*" /dev/null </dev/null | tr -d '\r'; }
# The client sends its terminal's size after the start.
AWAIT_SIZE="for i in \$(seq 300); do busybox stty size | busybox grep 99 && break; sleep 0.1; done"
# typed COMMAND LINE KEY..: at a terminal, where the line is typed, and after its answer the keys
typed() {
    rm -f "$WORK/tty" "$WORK/screen" "$WORK/detached"
    type_keys "${@:2}" | script -qec "tty >$WORK/tty; $1; : >$WORK/detached" /dev/null >"$WORK/screen"
    local typist=${PIPESTATUS[0]}
    cat "$WORK/screen"
    return "$typist"
}
is_raw() { prints_match -icanon stty -F "$(cat "$WORK/tty")"; }
type_keys() { # LINE KEY..
    local key
    within 30 is_raw || return
    printf '%s\r' "$1"
    within 30 grep -q "got $1" "$WORK/screen" || return
    for key in "${@:2}"; do
        printf %b "$key"
        sleep 0.1 # as a person types
    done
    within 30 test -e "$WORK/detached"
}

# story CLIENT..: one client's, which is `shoal container` or `docker`
story() {
    local i
    rm -f "$WORK/attached" "$WORK/killed" "$WORK/caught" # or the previous client's output is found before this one has begun
    say "-- $1: output, errors, exit codes"
    expect_exit 7 "$@" run --rm web:1 sh -c 'echo out; echo err >&2; exit 7'
    expect_output out
    expect_errors err
    within 30 none_left || fail "--rm leaves $(shoal 1 container ps -a)"
    for i in 1 2 3 4 5 6 7 8 9 10; do # what ends at once has been heard all the same
        expect_exit 0 "$@" run --rm web:1 echo "quick $i"
        expect_output "quick $i"
    done
    expect_exit 0 "$@" run --name kept web:1 echo kept
    expect_output kept
    expect_error /no/such/program "$@" run --rm web:1 /no/such/program
    "$@" rm kept >/dev/null
    within 30 none_left || fail "a start that failed leaves $(shoal 1 container ps -a)"

    say "-- $1: input"
    expect_exit 0 "$@" run -i --rm web:1 cat <<<hi
    expect_output hi
    expect_exit 0 "$@" run -i --rm web:1 cat </dev/null
    expect_output ''
    "$@" run -i --rm web:1 cat <"$WORK/bytes" >"$WORK/back"
    cmp "$WORK/bytes" "$WORK/back" || fail "what comes back differs"
    [ "$("$@" run --rm web:1 sh -c 'head -c 3000000 /dev/zero' | wc -c)" = 3000000 ] || fail "output is cut"

    say "-- $1: a terminal"
    expect_exit 0 pty "stty rows 33 cols 99; $* run --rm -it web:1 sh -c '$AWAIT_SIZE; exit 3'; echo code \$?"
    expect_match '33 99'
    expect_match 'code 3'

    say "-- $1: attach, and start -a"
    "$@" run -d -i --name live web:1 sh -c 'echo early; while read line; do echo got $line; done; exit 4' >/dev/null
    (echo one; within 60 test -e "$WORK/killed") | "$@" attach live >"$WORK/attached" 2>&1 &
    attached=$!
    within 30 grep -qx 'got one' "$WORK/attached" || fail "attached: $(cat "$WORK/attached")"
    ! grep -q early "$WORK/attached" || fail "attach tells of the past"
    "$@" kill live >/dev/null
    : >"$WORK/killed"
    code=0
    wait $attached || code=$?
    [ $code = 137 ] || fail "attach ends with $code"
    "$@" rm live >/dev/null
    "$@" create --name again web:1 sh -c 'echo said; exit 5' >/dev/null
    for i in 1 2; do
        expect_exit 5 "$@" start -a again
        expect_output said
    done
    expect_exit 1 "$@" attach again
    "$@" rm again >/dev/null

    say "-- $1: the keys that let go"
    "$@" run -d -it --name tty web:1 sh -c 'while read line; do echo got $line; done' >/dev/null
    expect_exit 0 typed "$* attach tty" one '\020' '\021'
    expect_match 'got one'
    expect_exit 0 typed "$* attach --detach-keys x tty" two x
    expect_match 'got two'
    "$@" kill tty >/dev/null && "$@" rm -f tty >/dev/null # it ran all the while
    within 30 none_left || fail "left: $(shoal 1 container ps -a)"

    say "-- $1: signals are passed on"
    "$@" run --rm web:1 sh -c 'trap "echo caught; exit 9" TERM; echo ready; while :; do sleep 0.1; done' >"$WORK/caught" &
    runner=$!
    within 30 grep -q ready "$WORK/caught" || fail "it does not run"
    kill -TERM "$runner"
    code=0
    wait $runner || code=$?
    [ $code = 9 ] || fail "it ends with $code: $(cat "$WORK/caught")"
    grep -q caught "$WORK/caught" || fail "nothing is caught"
    within 30 none_left || fail "left: $(shoal 1 container ps -a)"
}

head -c 4000000 /dev/urandom >"$WORK/bytes"
cat >"$WORK/container" <<END
#!/bin/sh
exec "$SHOAL" --socket "$WORK/1/run/shoal.sock" container "\$@"
END
chmod +x "$WORK/container"
story "$WORK/container"

say "-- over HTTP"
http() { curl -s --unix-socket "$WORK/1/run/shoal.sock" "$@"; }
id=$("$WORK/container" create web:1 sh -c 'exit 6')
expect_exit 0 http -X POST "http://x/containers/$id/wait?condition=sometime"
expect_match 'invalid condition'
expect_exit 0 http -X POST "http://x/containers/$id/wait" # for one that does not run
expect_json '.StatusCode == 0'
http -D "$WORK/next.head" -X POST "http://x/containers/$id/wait?condition=next-exit" >"$WORK/next" &
http -D "$WORK/removed.head" -X POST "http://x/containers/$id/wait?condition=removed" >"$WORK/removed" &
for name in next removed; do expect_within 30 test -s "$WORK/$name.head"; done
"$WORK/container" start "$id" >/dev/null
within 30 grep -q '"StatusCode":6' "$WORK/next" || fail "next-exit: $(cat "$WORK/next")"
[ ! -s "$WORK/removed" ] || fail "it is not removed yet"
"$WORK/container" rm "$id" >/dev/null
within 30 grep -q '"StatusCode":6' "$WORK/removed" || fail "removed: $(cat "$WORK/removed")"

if command -v docker >/dev/null; then
    export DOCKER_HOST=unix://$WORK/1/run/shoal.sock DOCKER_CONFIG=$WORK/docker-config
    story docker
else
    say "skipped with the stock client: docker is not installed"
fi
say "attached to everything"
