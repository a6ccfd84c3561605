#!/usr/bin/env bash
# A remount that succeeds and changes nothing is reported, and repeated only after a pause.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

needs_mirrors

# The daemon starts shoal-mirror from its own directory.
cd "$WORK"
mkdir bin
cp "$SHOAL" bin
SHOAL=$WORK/bin/shoal
cat >bin/shoal-mirror <<T
#!/bin/sh
if [ "\$1" = remount-sync ] && [ ! -e "$WORK/mended" ]; then
    read -r seconds _ </proc/uptime
    echo "\${seconds%.*}" >>"$WORK/remounts"
    exit 0
fi
exec "$SHOAL_BUILD/shoal-mirror" "\$@"
T
chmod +x bin/shoal-mirror
cluster_up 2
make_small_image
cluster_join 1
db_create 1 'sleep 1d'
expect_exit 0 shoal 1 volume mirror --size 32M data h2
expect_within 60 db_is_on 1

expect_exit 0 shoal 1 volume mirror -d --writes sync data
expect_within 60 awk 'END { exit NR < 4 }' remounts
expect_exit 0 awk 'NR == 1 { first = $1 } NR == 4 { exit $1 - first < 2 }' remounts
expect_match_within 60 'switch the volume to the mount option .sync.: the remount had no effect' shoal 1 volume status data

: >mended
expect_match_within 60 ' /data .* rw,sync,' shoal 1 exec db.1 cat /proc/self/mountinfo
expect_within 60 prints_no 'the remount had no effect' shoal 1 volume status data
