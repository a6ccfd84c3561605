#!/usr/bin/env bash
# ./dev bench cluster --far [MILLISECONDS [MEGABYTES]]: transfers between two nodes with that round trip (200), of an image with so many
# random bytes (300), as shares of the speed of plain TCP. Each time is that of the whole command.
set -eu
cd "$(dirname "$0")"
. ../../e2e/lib_cluster.sh
. ../../e2e/lib_volume.sh

need jq python3 rsync
measure() { # ROW COMMAND..
    local took
    sync -f "$WORK"
    took=$(milliseconds)
    expect_exit 0 "${@:2}"
    took=$(($(milliseconds) - took))
    awk -v row="$1" -v took=$took -v plain="${PLAIN:=$took}" 'BEGIN { printf "%-12s %6.1f s  %.2f\n", row, took / 1000, plain / took }'
}

cluster_up 2
host sw python3 cable.py "${1:-200}" &
expect_within 10 host sw ip link show end1
host sw ip -batch - <<END
link add distant up type bridge
link set p2 master distant
link set end1 master distant txqueuelen 20000 up
link set end0 master br0 txqueuelen 20000 up
END
cluster_join 1
make_image
db_create 1 'sleep 1d'
head -c "${2:-300}MB" /dev/urandom >"$WORK/root/bytes"
# The image also has programs, so every row transfers its archive.
mkdir "$WORK/served"
tar -C "$WORK/root" -c . | tee "$WORK/served/bytes" >"$(data_on 1)/bytes"
say "$(($(stat -c %s "$WORK/served/bytes") / 1000000)) MB"
expect_exit 0 shoal 1 image import "$WORK/served/bytes" shoal.alt/large
expect_exit 0 shoal 2 image import "$WORK/image.tar" web:1
host 1 busybox httpd -f -p 8000 -h "$WORK/served" &
expect_within 10 host 2 curl -sfI "$(address 1):8000/bytes"

measure "plain TCP" host 2 curl -sf -o "$WORK/plain" "$(address 1):8000/bytes"
measure "image fetch" shoal 2 image pull shoal.alt/large
measure "volume move" shoal 1 volume move data h2
expect_within 60 db_is_on 2
measure cp shoal 1 container cp db.1:/data/bytes "$WORK/copied"
cmp "$WORK/plain" "$WORK/copied"
expect_match_within 10 'node h2 is ready' shoal 1 history
expect_absent 'node h2 is down' shoal 1 history
