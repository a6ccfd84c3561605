#!/usr/bin/env bash
# restic takes a lock for dead if it has this machine's name and no process here has its ID. A backup must leave the
# lock of a prune that runs on another machine of the same name.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_backup.sh
. ../lib_volume.sh
need jq restic rsync
scale_timers 20
cluster_up 1
cluster_join 1
make_image
mkdir "$WORK/repository"
db_create 1 'exec sleep 1d'
expect_exit 0 shoal 1 secret create word - <<<hidden
expect_exit 0 shoal 1 volume backup --repository "$WORK/repository" --password-secret word data
locks() { find "$WORK/repository/data/locks" -type f; }
is_locked() { locks | grep -E '/[0-9a-f]{64}$'; }

# The other machine's process ID is one that this machine does not use. Its prune hangs at a named pipe in the index.
pipe=$WORK/repository/data/index/$(printf %064d 0)
mkfifo "$pipe"
unused=$(($(cat /proc/sys/kernel/pid_max) - 1))
while [ -e "/proc/$unused" ]; do unused=$((unused - 1)); done
RESTIC_PASSWORD=hidden unshare --uts --pid --mount-proc --kill-child sh -c \
    'hostname h1; echo $(($0 - 1)) >/proc/sys/kernel/ns_last_pid; restic --no-cache -r "$1" prune; exit' \
    "$unused" "$WORK/repository/data" </dev/null >"$WORK/prune.log" 2>&1 &
prune=$!
exec 3>"$pipe" # returns once the prune has its lock
rm "$pipe"
lock=$(is_locked)

expect_exit 0 shoal 1 volume backup --detach data 3>&-
has_reacted() { [ ! -e "$lock" ] || prints_match 'another restic has locked' shoal 1 operation ls; }
expect_within 120 has_reacted
[ -e "$lock" ] || fail "the lock of a running prune was removed"
kill -KILL "$prune"
say "a live lock stays"
