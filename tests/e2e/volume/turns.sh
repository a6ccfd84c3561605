#!/usr/bin/env bash
# A node sends three first copies at once, and a backup waits for a volume that is unmounted to grow.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh
needs_mirrors
need restic
mkdir "$WORK/senders" "$WORK/repository"
rsync_holds_if "[ \$(hostname) = h1 ] && : >'$WORK/senders/'\$\$"
DAEMON_OPTIONS+=(--disk-min-free 10m)
cluster_up 2
make_image
cluster_join 1
db_create 2 'exec sleep 1d'
expect_exit 0 shoal 1 volume mirror --size 64M data h1

say "-- the fourth move waits"
senders() { find "$WORK/senders" -type f | wc -l; }
mounts=()
for name in a b c d; do
    expect_exit 0 shoal 1 volume create $name
    echo $name >"$(volumes_of 1)/$name/_data/rows"
    expect_match_within 30 "^$name +h1 +local" shoal 1 volume ls --cluster
    mounts+=(--mount "type=volume,source=$name,target=/$name")
done
expect_exit 0 shoal 1 service create --name four --stop-signal KILL --update-monitor 100ms "${mounts[@]}" web:1 sleep 1d
: >"$WORK/hold"
expect_exit 0 shoal 1 volume move -d a h2
expect_match_within 30 '^3$' senders

say "-- a growth interrupts a backup, which begins again"
expect_within 60 db_is_on 2
expect_exit 0 shoal 1 secret create word - <<<hidden
expect_exit 0 shoal 1 volume backup -d --repository "$WORK/repository" --password-secret word \
    --hook 'if mkdir /data/begun; then until [ -e /data/grown ]; do sleep 0.1; done; fi' data
expect_within 60 test -d "$(mounted_on 2)/begun"
expect_exit 0 shoal 1 volume mirror --size 128M data
expect_within 60 db_is_on 2
: >"$(mounted_on 2)/grown" # for a kernel that lets it grow while it is mounted
expect_exit 0 shoal 1 operation wait backup:data
expect_exit 0 shoal 1 volume restore --as copy data
expect_exit 0 test -d "$(volumes_of 2)/copy/_data/begun"

say "-- the fourth move follows the others"
expect_prints 3 senders
rm "$WORK/hold"
expect_exit 0 shoal 1 operation wait move:a
expect_prints $'a\nb\nc\nd' cat "$(volumes_of 2)"/{a,b,c,d}/_data/rows
say "work waits for its turn"
