#!/usr/bin/env bash
# Backups on a schedule, their key, and files that cannot be written or used.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
mkdir "$WORK/backups" "$WORK/small"
mount -t tmpfs -o size=64k tmpfs "$WORK/small" || fail "cannot mount a tmpfs"
cluster_up 2
check() { shoal 9 restore --check "$1" <"$WORK/key"; } # host 9 has no daemon
has_written() { [ "$(grep -c 'wrote and verified' "$WORK/1/log")" -ge "$1" ]; }

say "-- A schedule begins when the node becomes a manager, and keeps the newest backups"
daemon_restart 1 TERM --backup-dir "$WORK/backups" --backup-interval 1s --backup-keep 2
shoal 1 init >/dev/null
shoal 1 backup-key >"$WORK/key"
within 60 has_written 4 || fail "no scheduled backups"
daemon_restart 1 TERM --backup-dir "$WORK/key/below"
files=("$WORK"/backups/*)
[ "${#files[@]}" = 2 ] || fail "kept: ${files[*]}"
expect_exit 0 check "${files[1]}"
within 30 grep -q 'scheduled backup to .* failed' "$WORK/1/log" || fail "a failure is not logged"

say "-- A failed backup leaves the previous one"
within 30 leads 1 1 || fail "no leader"
expect_exit 0 shoal 1 backup "$WORK/small/b"
expect_match "no volume's data.*shoal stack backup"
[ "$(stat -c %a "$WORK/small/b")" = 600 ] || fail "others may read the backup"
head -c 200000 /dev/urandom | shoal 1 config create large - >/dev/null
expect_error 'small/b: cannot write the backup: No space left' shoal 1 backup "$WORK/small/b"
[ "$(ls "$WORK/small")" = b ] || fail "a temporary file is left"
expect_exit 0 check "$WORK/small/b"
expect_error 'must be a regular file' shoal 1 backup "$WORK/small"

say "-- Files and keys that cannot be used"
head -c -1 "$WORK/small/b" >"$WORK/cut"
expect_error 'damaged or incomplete' check "$WORK/cut"
expect_error 'not a backup' check "$WORK/key"
expect_exit 2 shoal 2 restore "$WORK/small/b" <<<"password"
expect_exit 0 api 2 POST /swarm/restore "@$WORK/cut"
expect_errors 400

say "-- The key outlives the root CA key, and changes on request"
expect_exit 0 shoal 1 ca --rotate
expect_exit 0 shoal 1 backup-key
expect_output "$(cat "$WORK/key")"
shoal 1 backup-key --rotate >"$WORK/key"
expect_error 'wrong backup key' check "$WORK/small/b"

say "-- A failed restore can be repeated; autolock stays on"
expect_exit 0 shoal 1 update --autolock
unlock_key=$(shoal 1 unlock-key -q)
expect_exit 0 shoal 1 backup "$WORK/locked"
daemon_restart 2 TERM --listen 10.99.0.77:2377
expect_error 'cannot listen' shoal 2 restore --yes --force "$WORK/locked" <"$WORK/key"
[ ! -e "$WORK/2/state/store" ] || fail "the failed restore has left its state"
daemon_restart 2 TERM
expect_exit 0 shoal 2 restore --yes --force --advertise-addr eth0 "$WORK/locked" <"$WORK/key"
daemon_restart 2 TERM
expect_error 'needs to be unlocked' shoal 2 config ls
expect_exit 0 shoal 2 unlock <<<"$unlock_key"
within 30 shoal 2 config inspect large || fail "the config is gone"
echo "ok"
