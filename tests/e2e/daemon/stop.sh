#!/usr/bin/env bash
# The daemon stops within seconds whatever is pending, and only when it is told to. Its socket is usable for
# whom it is meant: members of the group docker, Docker's clients, containers that have it as a mount, also
# after a restart.
set -euo pipefail
cd "$(dirname "$0")" || exit 2
. ../lib_cluster.sh
need curl

STOP_LIMIT=7 # seconds; what is stopped below has a minute

start() { # HOST [OPTIONS..]
    local i=$1
    shift
    setsid nsenter -t "$(cat "$WORK/$i/mounts.pid")" -m -u -n "$SHOAL" daemon --state-dir "$WORK/$i/state" \
        --run-dir "$WORK/$i/run" --docker-socket "$WORK/$i/docker.sock" --cgroup-parent "/$GROUP/h$i" "$@" \
        >>"$WORK/$i/log" 2>&1 &
    echo $! >"$WORK/$i/pid"
    disown
    within 30 shoal "$i" version || fail "the daemon of host $i does not answer"
}

stop() { # HOST
    local pid
    pid=$(cat "$WORK/$1/pid")
    kill -TERM "$pid"
    within "$STOP_LIMIT" ended "$pid" || fail "host $1: the daemon still runs $STOP_LIMIT s after SIGTERM: $2"
}

ping_from() { # CONTAINER
    [ "$(shoal 1 exec "$1" curl -s -m 3 --unix-socket /var/run/docker.sock http://d/_ping)" = OK ]
}

as_nobody() { # GROUP COMMAND..
    local group=$1
    shift
    setpriv --reuid 65534 --regid 65534 --groups "$group" "$@"
}

cluster_up 3
make_image
stop 1 "nothing is pending"
{ grep -v '^docker:' /etc/group && echo "docker:x:64999:"; } >"$WORK/group"
nsenter -t "$(cat "$WORK/1/mounts.pid")" -m mount --bind "$WORK/group" /etc/group
start 1
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null

say "-- SIGHUP is no reason to stop"
kill -HUP "$(cat "$WORK/1/pid")"
within 30 grep -q 'signal 1 ignored' "$WORK/1/log" || fail "SIGHUP"
shoal 1 version >/dev/null || fail "SIGHUP has stopped the daemon"

say "-- the socket can be reached by others than root, the runtime's files cannot"
[ "$(stat -c %a "$WORK/1/run")" = 711 ] || fail "mode of the run directory: $(stat -c %a "$WORK/1/run")"
[ "$(stat -c %a "$WORK/1/run/runtime")" = 700 ] || fail "mode of the runtime's run directory"
[ "$(curl -s --unix-socket "$WORK/1/docker.sock" http://d/_ping)" = OK ] || fail "docker.sock leads nowhere"

say "-- members of the group docker may use the socket, others may not"
chmod 711 "$WORK" "$WORK/1"
for socket in "$WORK/1/run/shoal.sock" "$WORK/1/docker.sock"; do
    [ "$(as_nobody 64999 curl -s --unix-socket "$socket" http://d/_ping)" = OK ] || fail "$socket refuses the group docker"
    expect_exit 7 as_nobody 65534 curl -s --unix-socket "$socket" http://d/_ping # cannot connect
done

say "-- a container that has the socket reaches the API after a restart"
shoal 1 container run -d --name tool -v "$WORK/1/docker.sock:/var/run/docker.sock" web:1 sleep 600 >/dev/null
ping_from tool || fail "the container does not reach the API"
stop 1 "a container has its socket"
start 1
within 30 ping_from tool || fail "the container does not reach the API after a restart"

say "-- a container in its grace period"
shoal 1 container run -d --name stubborn --stop-timeout 60 web:1 \
    sh -c 'trap "echo signalled" TERM; echo begun; while :; do sleep 1; done' >/dev/null
expect_match_within 30 begun shoal 1 container logs stubborn
shoal 1 container stop stubborn >/dev/null 2>&1 &
expect_match_within 30 signalled shoal 1 container logs stubborn
stop 1 "a container has a minute to stop"
start 1

say "-- streams end as complete answers for libraries, and as failures for commands"
readers=()
for path in events 'containers/tool/logs?stdout=1&follow=1' containers/tool/stats containers/tool/wait; do
    out=$WORK/stream${#readers[@]}
    curl -sSN -D "$out.head" -o "$out" -X "$([[ $path = */wait ]] && echo POST || echo GET)" --unix-socket "$WORK/1/docker.sock" "http://d/$path" &
    readers+=($!)
    within 30 test -s "$out.head" || fail "$path does not begin"
done
shoal 1 container run --name told web:1 sh -c 'echo begun; exec sleep 600' >"$WORK/told" 2>&1 &
commands=($!)
within 30 grep -q begun "$WORK/told" || fail "the container does not begin"
shoal 1 container logs -f told >"$WORK/followed" 2>&1 &
commands+=($!)
curl -sN -A Docker-Client/28 -D "$WORK/events.head" -o /dev/null --unix-socket "$WORK/1/docker.sock" http://d/events &
commands+=($!)
within 30 grep -q begun "$WORK/followed" && within 30 test -s "$WORK/events.head" || fail "a command does not begin"
stop 1 "clients read streams"
for pid in "${readers[@]}"; do wait "$pid" || fail "a stream is broken off: curl exits with $?"; done
for pid in "${commands[@]}"; do ! wait "$pid" || fail "a command succeeds without its daemon"; done
grep -aq 'the logs are incomplete: the daemon is stopping' "$WORK/stream1" || fail "the log looks whole"
grep -q '"StatusCode":-1,"Error":{"Message":"the daemon is stopping"' "$WORK/stream3" || fail "the wait ends with $(cat "$WORK/stream3")"
start 1

say "-- reads that nobody can answer"
cluster_join 3
daemon_kill 2
daemon_kill 3
for path in services nodes; do
    curl -sv --unix-socket "$WORK/1/run/shoal.sock" "http://d/$path" >"$WORK/$path" 2>&1 &
done
for path in services nodes; do expect_within 30 grep -q '^> GET' "$WORK/$path"; done
expect_prints OK api 1 GET /_ping # so the daemon has read the earlier requests
stop 1 "two reads wait for a quorum"
say "ok"
