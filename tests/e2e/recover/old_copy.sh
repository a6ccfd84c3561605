#!/usr/bin/env bash
# The state directory of one of three managers is put back to an older copy: a snapshot of its virtual machine,
# or a backup. The other managers bring it up to date, and a log says so.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
cluster_up 3
cluster_join 3
kill -STOP "$(cat "$WORK/2/pid")" # or it may rename a file during the copy
cp -a "$WORK/2/state" "$WORK/yesterday"
kill -CONT "$(cat "$WORK/2/pid")"
for i in $(seq 20); do echo "$i" | shoal 1 config create "c$i" - >/dev/null; done
daemon_stop 2
rm -rf "$WORK/2/state"
mv "$WORK/yesterday" "$WORK/2/state"
daemon_start 2

has_configs() { [ "$(shoal 2 config ls -q | wc -l)" = 20 ]; }
within 30 has_configs || fail "host 2 does not have the configs that were made since the copy"
reported() { grep -h "this manager is an older copy" "$WORK/2/log"; }
within 30 reported || fail "no log says that the disk of host 2 is an older copy"
reported
kill "$(cat "$WORK/2/pid")"
within 30 ended "$(cat "$WORK/2/pid")" || fail "the daemon of host 2 does not stop again"
