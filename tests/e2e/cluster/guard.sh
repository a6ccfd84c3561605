#!/usr/bin/env bash
# The cleanup after a test also ends a process that starts during the cleanup, as a daemon's shoal-mirror may.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need
inner=$WORK/inner
mkdir "$inner"
runs() { pgrep -f "^$inner/$1"; } # NAME
start() { # NAME
    setsid -f bash -c 'exec -a "$0" sleep 1d' "$inner/$1" </dev/null >/dev/null 2>&1
    expect_within 30 runs "$1"
}
# Replaces the library's function, so that the second process starts just after the first was listed.
tree_kill() {
    ! runs daemon || start late
    kill -KILL "$1"
    expect_within 30 runs_no daemon
}
runs_no() { ! runs "$1"; }

start daemon
WORK=$inner HOSTS=0 cluster_down
expect_within 10 runs_no ''
