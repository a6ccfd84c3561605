#!/usr/bin/env bash
# A daemon that starts reads an image once, however many containers have it, and each of them can run again.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need strace

cat >"$WORK/traced" <<EOT
#!/bin/sh
exec strace -D -f -b execve -e trace=openat -o "$WORK/trace" "$SHOAL" "\$@"
EOT
chmod +x "$WORK/traced"

count_reads() {
    daemon_stop 1
    rm "$WORK/1/pid"
    SHOAL=$WORK/traced daemon_run 1 &
    expect_within 60 shoal 1 container ls -a
    READS=$(grep -c /blobs/sha256/ "$WORK/trace")
}

cluster_up 1
make_small_image
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 1 container create --name c1 --network none web:1 sleep 1d
count_reads
for_one=$READS
for i in $(seq 2 10); do expect_exit 0 shoal 1 container create --name "c$i" --network none web:1 sleep 1d; done
count_reads
[ "$READS" -lt $((for_one + 9)) ] || fail "$READS reads of blobs for ten containers, and $for_one for one"
expect_exit 0 shoal 1 container start c{1..10}
