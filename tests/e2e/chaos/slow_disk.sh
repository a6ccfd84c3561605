#!/usr/bin/env bash
# A slow disk keeps its data, has its latency and its bandwidth, serves many requests at once, and goes with its mount.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

need python3
slow_disk "$WORK/disk" 64M 40000 8
device=$(findmnt -no SOURCE "$WORK/disk")
python3 - "$WORK/disk/file" <<'P' || fail "the disk does not behave as it should"
import mmap, os, sys, time
from concurrent.futures import ThreadPoolExecutor

LATENCY, MIB, PAGE = 0.04, 1 << 20, 4096
fd = os.open(sys.argv[1], os.O_RDWR | os.O_CREAT | os.O_DIRECT)
data = mmap.mmap(-1, 8 * MIB)
data.write(os.urandom(8 * MIB))

def read(number):  # every other page, so that the kernel merges none
    page, at = mmap.mmap(-1, PAGE), 2 * number * PAGE
    os.preadv(fd, [page], at)
    assert page[:] == data[at:at + PAGE]

def seconds(work):
    began = time.monotonic()
    work()
    return time.monotonic() - began

assert seconds(lambda: os.pwrite(fd, data, 0)) >= 1, "no limit of bandwidth"
assert seconds(lambda: list(map(read, range(10)))) >= 10 * LATENCY, "no latency"
# These need 0.5 s of the disk, and 40 s if they wait for each other.
assert seconds(lambda: list(ThreadPoolExecutor(100).map(read, range(1000)))) < 1000 * LATENCY, "no queue"
P
sequence=$(cat "/sys/block/${device#/dev/}/diskseq")
is_released() { [ "$(cat "/sys/block/${device#/dev/}/diskseq")" != "$sequence" ]; }
expect_exit 0 umount "$WORK/disk"
# A mount namespace that another test has made meanwhile keeps its copy of the mount until the directory is gone.
rmdir "$WORK/disk"
expect_within 60 is_released
