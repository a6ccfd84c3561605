#!/usr/bin/env bash
# Changes of directories on a mirrored volume beside a plain one: unpacking and removing small files, and the commits of
# SQLite with its default settings. A third directory has the attribute D, which acts as the mount option `dirsync` does.
set -eu
cd "$(dirname "$0")"
. ../../e2e/lib_cluster.sh
. ../../e2e/lib_volume.sh

needs_mirrors
need sqlite3 chattr
FILES=${FILES:-2000} COMMITS=${COMMITS:-200}

per_second() { # COUNT SHELL_COMMAND
    local began=${EPOCHREALTIME/./}
    nsenter -t "$(cat "$WORK/1/mounts.pid")" -m sh -ec "$2" >/dev/null
    echo $(($1 * 1000000 / (${EPOCHREALTIME/./} - began)))
}
measure() { # TITLE DIRECTORY
    local column
    for _ in 1 2 3 4 5; do
        echo "$(per_second "$FILES" "tar -xf $WORK/files.tar -C $2; sync -f $2")" \
            "$(per_second "$FILES" "rm -r $2/files; sync -f $2")" \
            "$(per_second "$COMMITS" "mkdir -p $2/db; sqlite3 $2/db/rows <$WORK/commits.sql")"
    done >"$WORK/rates"
    say "$1: $(for column in 1 2 3; do cut -d ' ' -f $column "$WORK/rates" | sort -n | sed -n 3p; done | xargs)"
}

cluster_up 2
make_small_image
cluster_join 1
db_create 1 'sleep 1d'
expect_exit 0 shoal 1 volume mirror --size 512M data h2
expect_mirror_on 2
expect_within 60 db_is_on 1
mkdir "$WORK/files" "$(volumes_of 1)/../plain" "$(mounted_on 1)"/{default,dirsync}
chattr +D "$(mounted_on 1)/dirsync"
head -c $((FILES * 4096)) /dev/urandom | split -a 4 -b 4096 - "$WORK/files/"
tar -C "$WORK" -cf "$WORK/files.tar" files
{ echo 'create table if not exists t (n);' && seq -f 'insert into t values (%g);' "$COMMITS"; } >"$WORK/commits.sql"

say "each second, as the median of five rounds: files unpacked, files removed, commits"
measure plain "$(volumes_of 1)/../plain"
measure mirrored "$(data_on 1)/default"
measure dirsync "$(data_on 1)/dirsync"
