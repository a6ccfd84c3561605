#!/bin/bash
# A container takes all memory while another writes to a volume, a plain one and then a mirrored one. It prints how
# long the hog has lived, and how often the daemon had to read its own code from the disk again.
# shellcheck disable=SC2016 # containers expand
set -eu
cd "$(dirname "$0")"
. ../../e2e/lib_cluster.sh
. ../../e2e/lib_volume.sh

major_faults() { awk '{ print $12 }' "/proc/$(cat "$WORK/1/pid")/stat"; }
has_written() { [ "$(stat -c %s "$(mounted_on 1)/file" 2>/dev/null || echo 0)" -gt 20000000 ]; }

measure() { # TITLE MOUNT
    local task began faults
    expect_exit 0 shoal 1 service create -d --name db --stop-signal KILL --mount "type=volume,target=/data,$2" web:1 \
        sh -c 'while :; do dd if=/dev/zero of=/data/file bs=64k count=6000 conv=notrunc; done'
    expect_within 200 has_written
    say "$1: the writer runs"
    task=$(shoal 1 service ps -q db)
    for _ in 1 2; do
        began=$SECONDS faults=$(major_faults)
        expect_exit 137 shoal 1 container exec hog dd if=/dev/zero of=/dev/null bs=1G count=1
        say "$1: the hog was killed after $((SECONDS - began)) s; the daemon waited for $(($(major_faults) - faults)) pages"
    done
    expect_prints "$task" shoal 1 service ps -q db
    expect_exit 0 shoal 1 service rm db
    expect_within 200 shoal 1 volume rm data
}

sysctl -q vm.overcommit_memory=1
DAEMON_OPTIONS+=(--disk-min-free 10m)
cluster_up 1
mkdir -p "$WORK"/root/{bin,etc}
cp /bin/busybox "$WORK/root/bin"
for applet in sh dd sleep; do ln -s busybox "$WORK/root/bin/$applet"; done
tar -C "$WORK/root" -cf "$WORK/image.tar" .
cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 1 container run -d --name hog --network none web:1 sleep 1d
measure mirrored source=data,volume-label=shoal.volume.mirror=1G
measure plain source=data
dmesg | grep 'Killed process\|blocked for\|allocation failure' | cut -c 1-100
