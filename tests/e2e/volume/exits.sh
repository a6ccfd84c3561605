#!/usr/bin/env bash
# A mirrored volume grows for the files of a restore, and an installation that cannot finish says why and is cancelled.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
need restic

# While $WORK/failure exists, copying into the volume writes one file, and fails with that text.
mkdir "$WORK/bin" "$WORK/repository"
cat >"$WORK/bin/rsync" <<T
#!/bin/sh
for to; do :; done
case \$PWD:\$to in */copy-*:*/data/_data)
    [ ! -e "$WORK/failure" ] || { echo part >"\$to/part"; cat "$WORK/failure" >&2; exit 11; } ;;
esac
exec $(command -v rsync) "\$@"
T
chmod +x "$WORK/bin/rsync"
PATH=$WORK/bin:$PATH

has_rows() { [ "$(shoal 1 exec db.1 cat /data/rows)" = "$1" ]; }
size_named() { grep -o -m 1 -- '--size [0-9]*M' <<<"$OUT$ERR" | sed -n '1s/--size //p'; }

disk "$WORK/1/state" 1G ext4 # small, so that Shoal chooses small sizes
disk "$WORK/2/state" 1G ext4
DAEMON_OPTIONS+=(--disk-min-free 10m)
cluster_up 2
make_image
cluster_join 1
expect_exit 0 shoal 1 secret create word - <<<"a-word"
db_create 1 'sleep 1d'
echo saved >"$(data_on 1)/rows"
mkdir "$(data_on 1)/many"
(cd "$(data_on 1)/many" && seq 4200 | xargs touch)
expect_exit 0 shoal 1 volume backup --repository "$WORK/repository" --password-secret word data
rm -r "$(data_on 1)/many"
echo present >"$(data_on 1)/rows"
expect_exit 0 shoal 1 volume mirror --size 32M data
expect_within 60 has_rows present

say "-- a size that the owner has fixed is not changed, and the refusal names one with enough inodes"
expect_error 'too few inodes.*shoal volume mirror --size 256M data' shoal 1 volume restore --replace data
expect_within 60 has_rows present

say "-- where Shoal chooses the size, the volume grows; an error of the node is then shown wherever the wait is"
expect_exit 0 shoal 1 service update -d --label-add shoal.survive=true db
echo 'Permission denied' >"$WORK/failure"
shoal 1 volume restore --replace data >"$WORK/restore" 2>&1 &
restore=$!
expect_match_within 120 'node h1: .*Permission denied.*shoal operation cancel restore:data' cat "$WORK/restore"
expect_success 'restore:data.*node h1: .*Permission denied' shoal 1 operation ls
expect_success 'Permission denied.*operation cancel' shoal 1 volume status data
expect_match_within 30 'Permission denied.*operation cancel' shoal 1 service why db
expect_match_within 30 'restore:data makes no progress.*Permission denied' shoal 1 doctor

say "-- cancelling puts the former data back"
expect_error 'service rollback db' shoal 1 operation cancel update:db
expect_success 'it was cancelled' shoal 1 operation cancel restore:data
! wait "$restore" || fail "the cancelled restore has succeeded"
expect_within 60 has_rows present
expect_prints rows shoal 1 exec db.1 busybox ls /data
expect_absent diverged shoal 1 volume ls
expect_error 'no work in progress' shoal 1 operation cancel restore:data

say "-- an installation that runs out of room continues once the owner has set the size that it names"
expect_exit 0 shoal 1 service update -d --label-add shoal.volume.mirror=32M db
echo 'No space left on device' >"$WORK/failure"
expect_exit 0 shoal 1 volume restore -d --replace data
expect_match_within 60 'to continue, enlarge the volume with `shoal volume mirror --size' shoal 1 volume status data
expect_exit 0 shoal 1 volume status data
rm "$WORK/failure"
expect_exit 0 shoal 1 volume mirror -d --size "$(size_named)" data
expect_exit 0 shoal 1 operation wait restore:data
expect_within 60 has_rows saved
expect_prints 4200 shoal 1 exec db.1 sh -c 'busybox ls /data/many | busybox wc -l'
