#!/usr/bin/env bash
# The two volumes of a task come back from one moment: from standby copies, and from backups of ext4 and btrfs.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

need jq rsync restic

# A crash leaves the log equal to the table, or one line ahead. Each start notes what it has found.
WRITER='echo x >>/wal/log; echo x >>/data/table
    ahead=$(($(sed -n "\$=" /wal/log) - $(sed -n "\$=" /data/table))); echo $ahead >/ahead
    [ $ahead = 0 ] || echo x >>/data/table
    while :; do echo x >>/wal/log; echo x >>/data/table; sleep 0.005; done'
is_of_one_moment() {
    expect_match_within 60 . shoal 1 exec db.1 cat /ahead
    expect_success '^[01]$' shoal 1 exec db.1 cat /ahead
}
back_up() { expect_exit 0 shoal 1 volume backup --repository "$WORK/repository" --password-secret word --keep-last 1 "$1"; }
snapshots() { ls "$WORK/repository/$1/snapshots"; }
complete_copies() { ls -d "$(volumes_of 1)"/.copies/*/copy-*; }

mkdir "$WORK/repository"
disk "$WORK/1/state" 500M btrfs
rsync_holds_if "ls $WORK/2/run/frozen 2>/dev/null | grep -q . && pwd | grep -q /wal/"
cluster_up 2
make_small_image
cluster_join 1
expect_exit 0 shoal 1 secret create word - <<<"a-word"
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 2 volume create data
expect_match_within 30 '^data +h2' shoal 1 volume ls --cluster
expect_exit 0 shoal 1 service create --name db --stop-signal KILL --restart-delay 100ms \
    --mount type=volume,source=data,target=/data --mount type=volume,source=wal,target=/wal web:1 sh -c "$WRITER"
expect_match_within 30 '^wal +h2 +held' shoal 1 volume ls --cluster
for name in data wal; do head -c 100000 /dev/urandom >"$(volumes_of 2)/$name/_data/cold"; done
back_up wal
back_up data
rare=$(snapshots data)

say "-- the holder is lost in a refresh, and the previous set serves"
for name in data wal; do expect_exit 0 shoal 1 volume standby --every 1h $name h1; done
previous=$(complete_copies)
: >"$WORK/hold"
expect_exit 0 shoal 1 volume standby -d --every 1h data h1
expect_within 60 test -e "$WORK/held"
host_kill 2
rm "$WORK/hold"
expect_within 60 node_is 1 2 down
expect_prints "$previous" complete_copies
expect_exit 0 shoal 1 volume failover --yes data
expect_within 60 db_is_on 1
is_of_one_moment

say "-- frequent backups of one volume do not push out those of the other"
back_up wal
back_up wal
for name in data wal; do expect_prints 2 grep -c . <<<"$(snapshots $name)"; done

say "-- a repository that cannot be opened ends a backup or restore before anything stops"
task=$(rows 1 db)
mv "$WORK/repository/data" "$WORK/unmounted"
expect_error 'volume data of the same task' shoal 1 volume backup wal
expect_error 'volume data of the same task' shoal 1 volume restore --replace wal
mv "$WORK/unmounted" "$WORK/repository/data"
expect_prints "$task" rows 1 db

say "-- either volume restores both, and what they had is marked to expire"
expect_success 'same moment: (data, wal|wal, data)' shoal 1 volume restore --replace --expire-replaced wal
is_of_one_moment
expect_exit 0 shoal 1 volume restore --replace --expire-replaced data "$rare"
is_of_one_moment
expect_prints 4 grep -c diverged <<<"$(ls "$(volumes_of 1)")"
expect_prints 4 grep -c retired <<<"$(ls "$(volumes_of 1)"/*.diverged-*)"

say "-- a volume that comes back alone is warned of, also without its service"
kept=$(find "$(volumes_of 1)" -maxdepth 1 -name 'wal.diverged-*' -printf %f -quit)
expect_match_within 30 "$kept" shoal 1 volume ls --cluster
expect_error 'a name must be' shoal 1 volume adopt --as ../x "$kept"
expect_success 'wal and data .* different moments' shoal 1 volume adopt "$kept"
expect_exit 0 shoal 1 service rm db
expect_success 'wal and data .* different moments' shoal 1 volume restore --replace wal
