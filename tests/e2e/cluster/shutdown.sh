#!/usr/bin/env bash
# A host shuts down in order: its containers stop by their own signal and within their own grace period,
# with and without a daemon, and the cluster reschedules their tasks at once.
# shellcheck disable=SC2016 # the shells inside expand
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

expect_ended() { # CONTAINER STATUS: without an error
    expect_exit 0 shoal 1 container inspect "$1"
    expect_json ".[0].State | .ExitCode == $2 and (.Error // \"\") == \"\""
}
run() { # NAME SIGNAL-NAME STATUS: a container that ends with STATUS when it hears the signal
    shoal 1 container run -d --name "$1" --stop-signal "$2" web:1 sh -c \
        "trap 'sleep 0.3; exit $3' $2; echo up; while :; do sleep 0.1; done" >/dev/null
    within 30 logs_say "$1" up || fail "container $1"
}
logs_say() { shoal 1 container logs "$1" 2>&1 | grep -q "$2"; }
# was_asked HOST COUNT: so often the host's daemon was asked to shut down, by SIGPWR
was_asked() { [ "$(grep -c 'signal 30:' "$WORK/$1/log")" = "$2" ]; }
stops_by_itself() { grep -qE "stopping ${2:-[0-9]+} " "$WORK/$1/down"; } # HOST [CONTAINERS]: --shut-down, without a daemon
tasks() { shoal 1 service ps --format json web | jq -r 'select(.DESIRED == "running" and (.STATE | startswith("running"))) | .NODE'; }
run_on() { [ "$(tasks | sort | tr '\n' ' ')" = "$1" ]; }
run_elsewhere() { run_on "h1 h1 h2 " || run_on "h1 h2 h2 "; }
status_of() { shoal 1 node ls --format json | jq -r "select(.HOSTNAME == \"$1\") | .STATUS"; }

need jq
cluster_up 3
make_small_image
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null

say "== With a daemon, which stops too"
run term TERM 3
run usr1 USR1 4
pid=$(cat "$WORK/1/pid")
shut_down 1
ended "$pid" || fail "the daemon still runs"
was_asked 1 1 || fail "the daemon does not log why it stopped"
daemon_start 1
expect_ended term 3
expect_ended usr1 4

say "== Without one, as when its unit was stopped before"
shoal 1 container start term >/dev/null
within 30 logs_say term 'up.*' || fail "it starts again"
kill -TERM "$(cat "$WORK/1/pid")"
within 10 ended "$(cat "$WORK/1/pid")" || fail "the daemon does not stop"
[ -n "$(group_pids "/$GROUP/h1")" ] || fail "containers stopped with the daemon"
shut_down 1
stops_by_itself 1 1 || fail "not one container: $(cat "$WORK/1/down")"
shut_down 1 # once more: there is nothing to do
daemon_start 1
expect_ended term 3

say "== With a daemon that is killed while it waits"
shoal 1 container start usr1 >/dev/null
shoal 1 container run -d --name slow web:1 sh -c \
    "trap 'while [ ! -e /go ]; do sleep 0.1; done; exit 5' TERM; echo up; while :; do sleep 0.1; done" >/dev/null
within 30 logs_say slow up || fail "container slow"
slow=$(shoal 1 container inspect slow | jq -r '.[0].State.Pid')
shut_down 1 &
down=$!
within 10 was_asked 1 2 || fail "the daemon was not asked"
daemon_kill 1
within 10 stops_by_itself 1 || fail "--shut-down does not take over: $(cat "$WORK/1/down")"
touch "/proc/$slow/root/go"
wait $down || fail "--shut-down"
daemon_start 1
expect_ended slow 5
shoal 1 container rm term usr1 slow >/dev/null

say "== After a crash, with a container whose record is damaged; what others have in the run directory stays"
run damaged TERM 3
id=$(shoal 1 container inspect damaged | jq -r '.[0].Id')
daemon_stop 1 KILL
echo nonsense >"$WORK/1/state/runtime/containers/$id/spec"
touch "$WORK/1/run/foreign"
shut_down 1
expect_prints '' group_dirs "/$GROUP/h1"
expect_prints foreign ls -A "$WORK/1/run"
rm -r "$WORK/1/state/runtime/containers/$id"
daemon_start 1

say "== In a cluster: tasks run elsewhere at once, whatever their exit code"
cluster_join 1
shoal 1 service create -d --name web --replicas 3 --restart-condition on-failure web:1 sh -c \
    'trap "exit 0" TERM; while :; do sleep 0.1; done' >/dev/null
within 20 run_on "h1 h2 h3 " || { shoal 1 service ps web; fail "one task each"; }
started=$(milliseconds)
shut_down 3
within 20 run_elsewhere || { shoal 1 service ps web; fail "its task is missed"; }
say "   elsewhere after $(($(milliseconds) - started)) ms"
[ "$(status_of h3)" = down ] || fail "the node is '$(status_of h3)'"
[ -z "$(group_pids "/$GROUP/h3")" ] || fail "processes are left on it"

say "== The network of a daemon is not undone by the shutdown of another one on its host"
expect_exit 0 host 1 "$SHOAL" daemon --state-dir "$WORK/other/state" --run-dir "$WORK/other/run" \
    --cgroup-parent "/$GROUP/other" --shut-down
expect_exit 0 host 1 ip link show shoal0

say "== Without /proc, as when the package is removed in a chroot"
expect_exit 0 host 1 unshare -m sh -c 'mount -t tmpfs none /proc && exec "$@"' - "$SHOAL" daemon \
    --state-dir "$WORK/other/state" --run-dir "$WORK/other/run" --cgroup-parent "/$GROUP/other" --shut-down
[ ! -e "$WORK/other/run" ] || fail "the run directory is left"

say "== A daemon that does not get the lock leaves the run directory to the process that may be removing it"
expect_error 'another daemon uses' host 1 "$SHOAL" daemon --state-dir "$WORK/1/state" --run-dir "$WORK/other/run"
[ ! -e "$WORK/other/run" ] || fail "it has made the run directory"

say "== And it comes back"
daemon_start 3
expect_ready 1 3
shoal 1 service scale -d web=6 >/dev/null
within 20 run_on "h1 h1 h2 h2 h3 h3 " || { shoal 1 service ps web; fail "it takes no tasks"; }

say "== A worker stops its tasks and leaves"
LIMIT=20
timeout $LIMIT "$SHOAL" --socket "$WORK/3/run/shoal.sock" leave >/dev/null || fail "it has not left after $LIMIT s"
[ -z "$(group_pids "/$GROUP/h3")" ] || fail "processes are left on it"

say "== From another network namespace, the command undoes no network: the one there belongs to another daemon"
expect_success 'another network namespace' nsenter -t "$(cat "$WORK/3/mounts.pid")" -m --net="/run/netns/$CLUSTER-1" \
    "$SHOAL" daemon --state-dir "$WORK/3/state" --run-dir "$WORK/3/run" --cgroup-parent "/$GROUP/h3" --shut-down
expect_exit 0 host 1 ip link show shoal0
shut_down 3
expect_absent shoal0 host 3 ip link
say "ok"
