#!/usr/bin/env bash
# The daemon's memory has keys and secrets: it writes no core dump, even where the limits allow one.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need
ulimit -c unlimited 2>/dev/null || skip "core dumps cannot be allowed here"
cluster_up 1
daemon_kill 1

# crash READY COMMAND..: ends the command by a signal once READY succeeds; true if there is a core dump
crash() {
    local ready=$1 pid
    shift
    rm -f "$WORK"/core*
    (cd "$WORK" && exec "$@" >>"$WORK/1/log" 2>&1) &
    pid=$!
    within 30 "$ready" || fail "$1 does not start"
    kill -SEGV "$pid"
    wait "$pid" || true
    ls "$WORK"/core* >/dev/null 2>&1
}
running_sleep() { grep -qs sleep /proc/"$(cat "$WORK/sleep.pid")"/comm; }
! grep -q '^[|/]' /proc/sys/kernel/core_pattern || skip "the kernel lacks a core_pattern that writes to the working directory"
crash running_sleep sh -c "echo \$\$ >'$WORK/sleep.pid'; exec sleep 60" || fail "another program leaves no core dump either"
answers() { shoal 1 version; }
if crash answers nsenter -t "$(cat "$WORK/1/mounts.pid")" -m -u -n "$SHOAL" daemon --state-dir "$WORK/1/state" \
    --run-dir "$WORK/1/run" --cgroup-parent "/$GROUP/h1"; then
    fail "the daemon wrote its memory to the disk"
fi
