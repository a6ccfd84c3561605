#!/usr/bin/env bash
# A mirrored volume of 10 GiB beside a plain one: pgbench in alternating rounds, the bytes of catching up, the
# pause of a move, and writing under a limit of memory. ROUNDS and DURATION (seconds) are for pgbench.
set -eu
cd "$(dirname "$0")"
. ../../e2e/lib_cluster.sh
. ../../e2e/lib_volume.sh

needs_mirrors
need "$PG/pgbench"

in_task() { shoal 1 exec "$1.1" "${@:2}" </dev/null; }
tps() { in_task "$1" "$PG/pgbench" -n -c 8 -T "${DURATION:-5}" "${@:2}" | awk '/^tps/ { print $3 }'; }
received() { ip -n "$CLUSTER-$1" -j -s link show eth0 | jq '.[0].stats64.rx.bytes'; }

create() { # SERVICE MOUNT
    expect_exit 0 shoal 1 service create --name "$1" --user 70:70 --stop-signal INT --env PGHOST=/tmp \
        --constraint node.role==worker --limit-memory 512M \
        --mount type=bind,source=/usr,target=/usr,readonly --mount "type=volume,target=/data,$2" web:1 sh -c "
        [ -e /data/PG_VERSION ] || $PG/initdb -A trust --locale=C -D /data
        exec $PG/postgres -D /data -k /tmp"
    expect_within 90 in_task "$1" "$PG/pg_isready"
    expect_exit 0 in_task "$1" "$PG/pgbench" -i -s 10
    expect_exit 0 in_task "$1" "$PG/psql" -c checkpoint
}

compare() { # TITLE OPTION..
    for _ in $(seq "${ROUNDS:-5}"); do echo "$(tps plain "${@:2}") $(tps db "${@:2}")"; done |
        awk '{ print $2 / $1, $1, $2 }' | sort -n | awk -v title="$1" '{ ratio[NR] = $1; plain[NR] = $2 } END {
            m = int((NR + 1) / 2)
            printf "%s: %.2f of a plain volume (%.2f to %.2f), which has %d a second\n", title, ratio[m], ratio[1], ratio[NR], plain[m] }'
}

DAEMON_OPTIONS+=(--disk-min-free 1G)
cluster_up 3
make_postgres_image
cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 1 node update --availability pause h3
create plain source=plain
create db source=data,volume-label=shoal.volume.mirror=10G
expect_exit 0 shoal 1 node update --availability active h3
expect_mirror_on 3

compare 'pgbench, 8 clients'
compare 'cached reads' -S
[ -z "${ONLY_PGBENCH:-}" ] || exit 0

began=$(milliseconds)
expect_exit 0 in_task db busybox dd if=/dev/urandom of=/data/large bs=1M count=2048 conv=fsync
say "2 GiB, written with 512 MiB of memory: $((2048000 / ($(milliseconds) - began))) MiB/s"

expect_exit 0 in_task db "$PG/psql" -c checkpoint
kill -STOP "$(mirror_pid 3)"
expect_match_within 30 'is not connected' shoal 1 volume status data
python3 -c 'import os, random, sys
file = os.open(sys.argv[1], os.O_WRONLY)
for _ in range(1280): os.pwrite(file, os.urandom(8192), random.randrange(1 << 18) * 8192)
os.fsync(file)' "$(mounted_on 2)/large"
before=$(received 3) began=$(milliseconds)
kill -CONT "$(mirror_pid 3)"
expect_mirror_on 3
say "catching up after 10 MiB in scattered pages: $((($(received 3) - before) / 1000000)) MB in $(($(milliseconds) - began)) ms"

shoal 1 volume move data h3 | tail -n 1
for i in 2 3; do
    say "peak memory of shoal-mirror on h$i: $(awk '/VmHWM/ { print $2 }' "/proc/$(mirror_pid $i)/status") kB"
done
