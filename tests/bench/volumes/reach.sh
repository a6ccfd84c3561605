#!/usr/bin/env bash
# What the points of four steady workloads cost each minute, and how far back they then go with 20 GB free.
# The timers are not scaled, because the cost depends on how many write-backs fall into a minute. MINUTES are measured.
set -eu
cd "$(dirname "$0")"
. ../../e2e/lib_cluster.sh
. ../../e2e/lib_volume.sh

needs_mirrors
need "$PG/pgbench" /usr/bin/python3
MINUTES=${MINUTES:-2}
WORKLOADS=(log sqlite postgres dump)

in_task() { shoal 1 exec "$1.1" "${@:2}" </dev/null; }
create() { # NAME COMMAND
    expect_exit 0 shoal 1 service create -d --name "$1" --user 70:70 --stop-signal KILL --env PGHOST=/tmp --volume-rewind 24h \
        --mount "type=volume,source=$1,target=/data,volume-label=shoal.volume.mirror=2G" \
        --mount type=bind,source=/usr,target=/usr,readonly --mount "type=bind,source=$PWD,target=/bench,readonly" web:1 sh -c "$2"
}

DAEMON_OPTIONS+=(--disk-min-free 1G)
cluster_up 2
make_postgres_image
cluster_join 1
for i in 1 2; do expect_exit 0 shoal $i image import "$WORK/image.tar" web:1; done

for name in log sqlite dump; do create $name "exec /usr/bin/python3 /bench/steady.py $name"; done
create postgres "$PG/initdb -N -k -A trust --locale=C -D /data/pg && $PG/pg_ctl -w -D /data/pg -o '-k /tmp' start &&
    $PG/pgbench -i -s 11 postgres && $PG/psql -c checkpoint postgres && /usr/bin/python3 /bench/steady.py none &&
    exec $PG/pgbench -n -R 8 -T 3600 postgres"
for name in "${WORKLOADS[@]}"; do expect_within 240 in_task "$name" test -e /tmp/steady; done

from=$(($(date +%s) / 60 * 60 + 60))
sleep $((from + MINUTES * 60 + 5 - $(date +%s)))
# The points get half of the free disk.
for name in "${WORKLOADS[@]}"; do
    api 1 GET "/cluster/volumes/$name/points" 2>/dev/null | jq -r --arg name "$name" --argjson from $from --argjson minutes "$MINUTES" '
        ([.Points[] | select(.Since[:19] + "Z" | fromdate | . >= $from and . < $from + $minutes * 60).Changed // 0] | add / $minutes) as $rate |
        "\($name): \($rate / 1024 | round) KiB a minute; 10 GB last for \(1e10 / $rate / 60 | round) hours without merging"'
done
