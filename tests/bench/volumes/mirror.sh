#!/usr/bin/env bash
# A mirrored volume of 10 GiB beside a plain one: pgbench and large and small files in alternating rounds, reads
# beside a slow link, the bytes of catching up, and the pause of a move. DURATION (seconds) is for pgbench, MEGABYTES
# for the large file, and ROUNDS for both.
set -eu
cd "$(dirname "$0")"
. ../../e2e/lib_cluster.sh
. ../../e2e/lib_volume.sh

needs_mirrors
need "$PG/pgbench" tc
MEGABYTES=${MEGABYTES:-256}

in_task() { shoal 1 exec "$1.1" "${@:2}" </dev/null; }
tps() { in_task "$1" "$PG/pgbench" -n -c 8 -T "${DURATION:-5}" "${@:2}" | awk '/^tps/ { print $3 }'; }
received() { ip -n "$CLUSTER-$1" -j -s link show eth0 | jq '.[0].stats64.rx.bytes'; }

directory_of() { if [ "$1" = db ]; then mounted_on 2; else echo "$(volumes_of 2)/plain/_data"; fi; }
per_second() { # COUNT COMMAND..
    local began
    began=$(milliseconds)
    "${@:2}" >/dev/null 2>&1 || fail "${*:2}"
    echo $(($1 * 1000 / ($(milliseconds) - began)))
}
# The holder's image has a cache too.
uncache() { for file in "$(directory_of "$1")/sample" "$(volumes_of 2)"/.mirrors/*/image; do dd if="$file" iflag=nocache count=0 status=none; done; }
write_large() { per_second "$MEGABYTES" dd if=/dev/zero of="$(directory_of "$1")/sample" bs=1M count="$MEGABYTES" conv=fsync; }
read_large() { uncache "$1" && per_second "$MEGABYTES" dd if="$(directory_of "$1")/sample" of=/dev/null bs=1M; }
write_small() {
    per_second 1000 python3 -c 'import sys
for i in range(1000):
    with open(f"{sys.argv[1]}/{i}", "wb") as f: f.write(bytes(20000))' "$(mktemp -d -p "$(directory_of "$1")")"
}
read_latency() { # TITLE OPEN-FLAGS
    python3 -c 'import mmap, os, random, sys, time
file, page, times, end = os.open(sys.argv[1], os.O_RDONLY | int(sys.argv[3])), mmap.mmap(-1, 4096), [], time.monotonic() + 4
while time.monotonic() < end:
    began = time.monotonic()
    os.preadv(file, [page], random.randrange(256) * 4096)
    times.append(1000 * (time.monotonic() - began))
    time.sleep(0.005)
print(f"{sys.argv[2]}: median {sorted(times)[len(times) // 2]:.2f} ms, longest {max(times):.0f} ms")' "$(mounted_on 2)/sample" "$1" "$2"
}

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

compare() { # TITLE FUNCTION OPTION..
    for _ in $(seq "${ROUNDS:-5}"); do echo "$("$2" plain "${@:3}") $("$2" db "${@:3}")"; done |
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

compare 'pgbench, 8 clients' tps
compare 'cached reads' tps -S
[ -z "${ONLY_PGBENCH:-}" ] || exit 0
compare 'sequential writes, MiB' write_large
compare 'uncached reads, MiB' read_large
compare 'files of 20 kB' write_small

expect_exit 0 shoal 1 volume mirror --writes sync data
compare 'with --writes sync, pgbench' tps
compare 'with --writes sync, sequential writes, MiB' write_large
compare 'with --writes sync, files of 20 kB' write_small
expect_exit 0 shoal 1 volume mirror --writes async data

host 2 tc qdisc add dev eth0 root tbf rate 50mbit burst 64k latency 20ms
dd if=/dev/zero of="$(mounted_on 2)/flood" bs=1M count=64 conv=fsync status=none &
flood=$!
head -c 1M "$(mounted_on 2)/sample" >/dev/null
read_latency 'cached reads, while writes fill a link of 50 Mbit/s' 0
read_latency 'uncached reads, meanwhile' "$(python3 -c 'import os; print(os.O_DIRECT)')"
host 2 tc qdisc del dev eth0 root
wait "$flood"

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
