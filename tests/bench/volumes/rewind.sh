#!/usr/bin/env bash
# Points in time: pgbench on a mirrored volume with and without them, the cost of an idle volume, the pause of a rewind over
# 100 MB, and PostgreSQL's return to the minute before a dropped table, after the loss of its holder.
# DURATION (seconds) and ROUNDS are for pgbench, and SIZES for the rewinds. ONLY_FIGURES leaves out the last part.
set -eu
cd "$(dirname "$0")"
. ../../e2e/lib_cluster.sh
. ../../e2e/lib_volume.sh

needs_mirrors
need "$PG/pgbench"

in_task() { shoal 1 exec "$1.1" "${@:2}" </dev/null; }
sql() { in_task db "$PG/psql" -qAtc "$1"; }
tps() { in_task "$1" "$PG/pgbench" -n -c 8 -T "${DURATION:-10}" | awk '/^tps/ { print $3 }'; }
dir_of() { dirname "$(grep -lx "$1" "$(volumes_of 2)"/.mirrors/*/volume)"; }
proc_of() { echo "/proc/$(pgrep -f "shoal-mirror serve $(dir_of "$1")")"; }
points_kb() { du -ck "$(dir_of "$1")"/point-* | awk 'END { print $1 }'; }
expect_protected() { expect_match_within 120 'and in sync' shoal 1 volume status "$1"; }
# Sets `point` to the next full minute, once that has passed.
await_point() {
    point=$(($(date +%s) / 60 * 60 + 60))
    sleep $((point + 1 - $(date +%s)))
    point=$(date -ud "@$point" +%FT%TZ)
}

create() { # NAME SIZE OPTION.. IMAGE COMMAND..
    expect_exit 0 shoal 1 node update --availability pause h3
    expect_exit 0 shoal 1 service create --name "$1" --constraint node.role==worker --restart-delay 1s \
        --mount "type=volume,source=$1,target=/data,volume-label=shoal.volume.mirror=$2" "${@:3}"
    expect_exit 0 shoal 1 node update --availability active h3
    expect_protected "$1"
}
create_postgres() { # NAME REWIND
    create "$1" 2G --volume-rewind "$2" --user 70:70 --stop-signal INT --env PGHOST=/tmp \
        --mount type=bind,source=/usr,target=/usr,readonly web:1 sh -c "
        [ -e /data/PG_VERSION ] || $PG/initdb -k -A trust --locale=C -D /data
        exec $PG/postgres -D /data -k /tmp"
    expect_within 90 in_task "$1" "$PG/pg_isready"
    expect_exit 0 in_task "$1" "$PG/pgbench" -i -s 10
    expect_exit 0 in_task "$1" "$PG/psql" -c checkpoint
}

DAEMON_OPTIONS+=(--disk-min-free 1G)
cluster_up 3
make_postgres_image
cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1

# The pause is the longest gap in a log that the task writes outside the volume.
read -ra sizes <<<"${SIZES:-1G 100G}"
for size in "${sizes[@]}"; do
    create "v$size" "$size" --volume-rewind 1h --stop-signal KILL --mount "type=bind,source=$WORK,target=/work" web:1 \
        sh -c "while :; do read -r up _ </proc/uptime; echo \$up >>/work/alive$size; sleep 0.05; done"
    expect_exit 0 in_task "v$size" busybox dd if=/dev/urandom of=/data/file bs=1M count=100 conv=fsync
done
await_point
for size in "${sizes[@]}"; do
    before=$(in_task "v$size" busybox md5sum /data/file)
    expect_exit 0 in_task "v$size" busybox dd if=/dev/urandom of=/data/file bs=1M count=100 conv=notrunc,fsync
    : >"$WORK/alive$size"
    expect_within 30 test -s "$WORK/alive$size"
    expect_exit 0 shoal 1 volume rewind --yes --to "$point" "v$size"
    expect_match_within 60 "$before" in_task "v$size" busybox md5sum /data/file
    expect_within 30 awk -v n="$(wc -l <"$WORK/alive$size")" 'END { exit NR <= n }' "$WORK/alive$size"
    awk -v size="$size" 'NR > 1 && $1 - last > gap { gap = $1 - last } { last = $1 }
        END { printf "going back over 100 MB in a volume of %s: the task is away for %.1f s\n", size, gap }' "$WORK/alive$size"
    expect_exit 0 shoal 1 service rm "v$size"
done

create_postgres plain 0s
create_postgres db 1h
idle=v${sizes[0]}
await_point
written=$(grep ^write_bytes "$(proc_of "$idle")/io") kb=$(points_kb "$idle")
for _ in $(seq "${ROUNDS:-7}"); do echo "$(tps plain) $(tps db)"; done |
    awk '{ print $2 / $1, $1 }' | sort -n | awk '{ ratio[NR] = $1; plain[NR] = $2 } END {
        m = int((NR + 1) / 2)
        printf "pgbench with points: %.2f of the same mirror without (%.2f to %.2f), which has %d a second\n", ratio[m], ratio[1], ratio[NR], plain[m] }'
say "its points take $(($(points_kb db) / 1000)) MB; peak memory $(awk '/VmHWM/ { print $2 }' "$(proc_of db)/status") kB"
say "an idle volume meanwhile: $(($(points_kb "$idle") - kb)) kB more, and $(($(awk '/^write_bytes/ { print $2 }' "$(proc_of "$idle")/io") - ${written#* })) bytes written"
[ -z "${ONLY_FIGURES:-}" ] || exit 0
expect_exit 0 shoal 1 service rm plain

check() { # TITLE
    expect_exit 0 in_task db "$PG/pg_amcheck" --install-missing --heapallindexed
    say "$1: pg_amcheck finds nothing"
}
in_task db "$PG/pgbench" -n -c 2 -R 200 -T 600 >/dev/null 2>&1 &
await_point
latest=$(sql "select count(*) from pgbench_history where mtime < timestamp '$point' - interval '1 second'")
expect_exit 0 sql 'drop table pgbench_history'
host_kill 2
expect_within 120 sql 'select 1'
expect_exit 0 shoal 1 volume rewind --yes --to "$point" db
expect_within 120 sql 'select 1'
expect_prints "t" sql "select count(*) >= $latest and max(mtime) <= timestamp '$point' from pgbench_history"
expect_prints 1 sql 'select count(*) from (select sum(abalance) from pgbench_accounts union select sum(bbalance) from pgbench_branches) sums'
check "the minute before the dropped table, after the loss of the holder"
expect_exit 0 shoal 1 volume rewind --yes --undo db
expect_within 120 sql 'select 1'
expect_error 'does not exist' sql 'select 1 from pgbench_history'
check "the present again"
