#!/usr/bin/env bash
# The holder is lost when a restore has replaced a part of the files. The mirror takes over with the data from before.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors
need restic

# Copying into the volume replaces one file, and never ends.
mkdir "$WORK/bin" "$WORK/repository"
cat >"$WORK/bin/rsync" <<T
#!/bin/sh
for to; do :; done
case \$PWD:\$to in */copy-*:*/data/_data)
    echo part >"\$to/rows"; sync "\$to/rows"; touch "$WORK/held"; exec sleep 1d ;;
esac
exec $(command -v rsync) "\$@"
T
chmod +x "$WORK/bin/rsync"
PATH=$WORK/bin:$PATH

for i in 1 2 3; do disk "$WORK/$i/state" 1G ext4; done
DAEMON_OPTIONS+=(--disk-min-free 10m)
cluster_up 3
make_small_image
cluster_join
expect_exit 0 shoal 1 secret create word - <<<"a-word"
db_create 3 'sleep 1d'
in_db() { shoal 1 exec db.1 sh -c "$1"; }
expect_exit 0 in_db 'echo saved >/data/rows'
expect_exit 0 shoal 1 volume backup --repository "$WORK/repository" --password-secret word data
expect_exit 0 shoal 1 service update -d --label-add shoal.survive=true db
expect_within 90 synced_mirror_of data 1
expect_within 60 in_db 'echo present >/data/rows; sync'
expect_within 90 has_points data

expect_exit 0 shoal 1 volume restore -d --replace data
expect_within 90 test -e "$WORK/held"
host_unplug 3

say "-- the restore fails, and no task sees the part"
expect_within 120 running_off 1 db 1 3
expect_prints present in_db 'cat /data/rows'
expect_error 'was lost' shoal 1 operation wait restore:data
expect_exit 0 has_points data

say "-- the former holder returns without undoing that"
expect_exit 0 in_db 'echo later >/data/rows; sync'
host_boot 3
expect_within 120 synced_mirror_of data 1
expect_exit 0 shoal 1 volume move data h3
expect_match_within 60 '^later$' in_db 'cat /data/rows'
