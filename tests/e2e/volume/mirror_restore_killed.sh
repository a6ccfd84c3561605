#!/usr/bin/env bash
# A restore ends although the mirrored volume loses its mount while the new files are copied in.
# shellcheck disable=SC2016 # the wrapper of rsync expands
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
need restic
scale_timers 5
rsync_holds_if 'echo "$*" | grep -q "/data/_data/*$" && echo $$ >'"$WORK/rsync.pid"
cluster_up 2
make_small_image
cluster_join 1
db_create 1 'sleep 1d'
expect_exit 0 shoal 1 exec db.1 sh -c 'echo saved >/data/rows'
expect_exit 0 shoal 1 volume mirror --size 64M data h2
mkdir "$WORK/repository"
expect_exit 0 shoal 1 secret create word - <<<secret
expect_exit 0 shoal 1 volume backup --repository "$WORK/repository" --password-secret word data
expect_exit 0 shoal 1 exec db.1 sh -c 'echo later >/data/rows'

: >"$WORK/hold"
expect_exit 0 shoal 1 volume restore -d --replace data
expect_within 60 test -e "$WORK/held"
echo part >"$(mounted_on 1)/part"
sync -f "$(mounted_on 1)/part"

# The failure of rsync is noticed between the end of the old mount and the new mount.
expect_exit 0 nsenter -t "$(cat "$WORK/1/mounts.pid")" -m umount -l "$(data_on 1)"
kill -KILL "$(cat "$WORK/rsync.pid")"
rm "$WORK/hold"
expect_within 30 grep -q 'cannot move the copy' "$WORK/1/log"
kill -KILL "$(mirror_pid 1)"

expect_match_within 60 '^saved$' shoal 1 exec db.1 cat /data/rows
expect_exit 0 shoal 1 exec db.1 sh -c '[ ! -e /data/part ]'
expect_prints later cat "$(volumes_of 1)"/data.diverged-*/_data/rows
say "the restore has ended"
