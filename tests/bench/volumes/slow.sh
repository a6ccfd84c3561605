#!/usr/bin/env bash
# A mirrored volume with points next to a plain one, where each host has a disk like a cloud volume: 1 ms for a request,
# 250 MiB/s and a deep queue. The disks are in memory, and take about 3 GB.
#
# ROWS chooses among the words below, and may add `wear`, which takes two minutes more. DURATION (seconds) is for
# each load, MEGABYTES for the large files, and SCALE for pgbench.
set -eu
cd "$(dirname "$0")"
. ../../e2e/lib_cluster.sh
. ../../e2e/lib_volume.sh

ROWS=${ROWS:-idle reads select scan fill appends commits beside pgbench-cold pgbench-warm verify copy}
DURATION=${DURATION:-4} MEGABYTES=${MEGABYTES:-192} SCALE=${SCALE:-16}
needs_mirrors
need "$PG/pgbench"

wants() { local row; for row; do [[ " $ROWS " != *" $row "* ]] || return 0; done; return 1; }
# The services are named after their volumes, `plain` and `data`.
directory_of() { if [ "$1" = data ]; then mounted_on 1; else echo "$(volumes_of 1)/plain/_data"; fi; }
in_task() { shoal 1 exec "$1.1" "${@:2}" </dev/null; }
for_both() { "$1" plain "${@:2}" && "$1" data "${@:2}"; } # FUNCTION ARGUMENT..
compare() { # TITLE FUNCTION ARGUMENT..
    local plain mirrored
    plain=$("$2" plain "${@:3}") && mirrored=$("$2" data "${@:3}") && [ "$plain" -gt 0 ] || fail "$1"
    awk -v title="$1" -v a="$plain" -v b="$mirrored" 'BEGIN { printf "%-44s %.2f  (%d of %d a second)\n", title, b / a, b, a }'
}

# Earlier releases also have the data in the cache of the images.
uncache() { # FILE..
    local file
    for file in "$@" "$WORK"/?/state/runtime/volumes/.mirrors/*/image; do
        sync "$file" && dd if="$file" iflag=nocache count=0 status=none
    done
}
rate() { local said; said=$(./load.py "$2" "$(directory_of "$1")/$3" "${@:4}") && echo "${said%% *}"; } # VOLUME KIND FILE SECONDS [NUMBER]
cold_rate() { uncache "$(directory_of "$1")/$3" && rate "$@"; }
make_file() { rate "$1" fill "$2" inf "$3" >/dev/null; } # VOLUME FILE MIB
commits_beside_readers() {
    uncache "$(directory_of "$1")/table"
    rate "$1" reads table $((DURATION + 1)) 16 >/dev/null &
    sleep 0.5
    rate "$1" commits log "$DURATION" && wait $!
}

make_database() {
    install -d -m 700 -o 70 -g 70 "$(directory_of "$1")/pg"
    expect_exit 0 in_task "$1" "$PG/initdb" -N -A trust --locale=C -D /data/pg
    expect_exit 0 in_task "$1" "$PG/pg_ctl" -D /data/pg -l /tmp/log -o '-k /tmp -c shared_buffers=32MB -c autovacuum=off' start
    expect_exit 0 in_task "$1" "$PG/pgbench" -i -I dtGvp -s "$SCALE"
    expect_exit 0 in_task "$1" "$PG/psql" -c checkpoint
}
tps() { in_task "$1" "$PG/pgbench" -n -T "$DURATION" "${@:2}" | awk '/^tps/ { printf "%d", $3 }'; }
tables_of() { mapfile -t TABLES < <(find "$(directory_of "$1")/pg/base" -size +1M); }
cold_tps() { tables_of "$1" && uncache "${TABLES[@]}" && tps "$@"; }
warm_tps() { tables_of "$1" && cat "${TABLES[@]}" >/dev/null && tps "$@"; }

# Shared libraries do not count.
private_kib() { # HOST
    local pid
    for pid in $(pgrep -f "shoal-mirror (serve|write-back) $WORK/$1/"); do cat "/proc/$pid/status"; done |
        awk '/^Rss(Anon|Shmem):/ { sum += $2 } END { print sum }'
}

disk_bytes() { awk '{ printf "%.0f", $7 * 512 }' "/sys/dev/block/$(stat -c %Hd:%Ld "$(volumes_of "$1")")/stat"; }
wear() { # TITLE VOLUME SECONDS
    local holder mirror
    sync -f "$(directory_of "$2")" "$(volumes_of 1)" "$(volumes_of 2)"
    holder=$(disk_bytes 1) mirror=$(disk_bytes 2)
    rate "$2" lines quiet "$3" >/dev/null
    say "a quiet log, $1: $((($(disk_bytes 1) - holder) / $3)) bytes a second to the holder's disk," \
        "$((($(disk_bytes 2) - mirror) / $3)) to the mirror's"
}

with_commits() { # TITLE COMMAND..
    local began took mib load
    mib=$(du -sm "$(mounted_on 1)/" | cut -f 1)
    ./load.py commits "$(mounted_on 1)/log" inf >"$WORK/latency" &
    load=$! began=$(milliseconds)
    expect_exit 0 "${@:2}"
    took=$(($(milliseconds) - began))
    kill "$load" && wait "$load"
    awk -v title="$1" -v took="$took" -v mib="$mib" '{
        printf "%s of %d MiB: %.1f s, or %.1f s for each GiB; a commit meanwhile: median %s ms, 99 %% %s ms, longest %s ms\n",
            title, mib, took / 1000, took / mib * 1.024, $2, $3, $4 }' "$WORK/latency"
}

create() { # NAME OPTION..
    expect_exit 0 shoal 1 volume create "$1"
    expect_match_within 30 "^$1 +h1 +local" shoal 1 volume ls --cluster
    expect_exit 0 shoal 1 service create -d --name "$1" --user 70:70 --stop-signal KILL --env PGHOST=/tmp "${@:2}" \
        --mount type=bind,source=/usr,target=/usr,readonly --mount "type=volume,source=$1,target=/data" web:1 sleep 1d
}

for i in 1 2 3; do slow_disk "$(volumes_of "$i")" 8G 1000 250; done
DAEMON_OPTIONS+=(--disk-min-free 100M)
cluster_up 3
make_postgres_image
cluster_join 1
for i in 1 2 3; do expect_exit 0 shoal "$i" image import "$WORK/image.tar" web:1; done
expect_exit 0 shoal 1 node update --availability pause h3
create plain
create data --label shoal.volume.mirror=2G --volume-rewind 24h
expect_mirror_on 2
expect_match_within 60 'and is mounted' shoal 1 volume status data
expect_within 60 for_both in_task true
expect_exit 0 shoal 1 node update --availability active h3

! wants idle || sleep 11 # the processes give their buffers back within five seconds
! wants idle || say "memory of an idle volume: $(private_kib 1) KiB on the holder, $(private_kib 2) KiB on the mirror"
if wants wear; then
    wear 'on a plain volume' plain 40
    wear mirrored data 15
    expect_exit 0 shoal 1 service update -d --volume-write-delay 30s data
    expect_match_within 30 'within 30 s' shoal 1 volume status data
    wear 'with a write delay of 30s' data 68
    expect_exit 0 shoal 1 service update -d --label-rm shoal.volume.write-delay data
fi

for_both make_file log 4
! wants reads scan beside verify copy || for_both make_file table "$MEGABYTES"
! wants select pgbench-cold pgbench-warm || for_both make_database
next_point=$((($(date +%s) / 60 + 1) * 60))

say "-- the mirrored volume's share of the plain one's speed"
! wants reads || compare 'random reads by 16 readers' cold_rate reads table "$DURATION" 16
! wants select || compare 'pgbench -S, 16 clients, not in memory' cold_tps -S -c 16 -T $(((DURATION + 1) / 2)) # it soon would be
! wants scan || compare 'sequential reads, MiB' cold_rate scan table inf
! wants fill || compare 'sequential writes to new space, MiB' rate fill large inf "$MEGABYTES"
! wants appends || compare 'appends with fdatasync' rate appends queue "$DURATION"
# Most pages of a database are older than the last point, so an overwrite has to save them first.
! wants commits beside pgbench-cold pgbench-warm || until [ "$(date +%s)" -ge "$next_point" ]; do sleep 0.5; done
! wants commits || compare 'commits to a log' rate commits log "$DURATION"
! wants beside || compare 'commits to a log, next to 16 readers' commits_beside_readers
! wants pgbench-cold || compare 'pgbench, 16 clients, not in memory' cold_tps -c 16
! wants pgbench-warm || compare 'pgbench, 8 clients, in memory' warm_tps -c 8
expect_success 'its mirror is on h2, and in sync' shoal 1 volume status data

wants verify copy || exit 0
sync -f "$(mounted_on 1)/" "$(volumes_of 1)"
./load.py commits "$(mounted_on 1)/log" "$DURATION" |
    awk '{ printf "a commit alone: median %s ms, 99 %% %s ms, longest %s ms\n", $2, $3, $4 }'
uncache
! wants verify || with_commits verify shoal 1 volume verify data
uncache
! wants copy || with_commits 'a first copy' shoal 1 volume mirror data h3
