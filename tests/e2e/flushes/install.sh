#!/usr/bin/env bash
# shoal-install has the files of an archive on disk before it gives them their name, and the link before it ends.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ./lib_flushes.sh

need
top=shoal-2-linux-$(uname -m)
install -D /bin/true "$WORK/$top/bin/shoal"
tar -C "$WORK" -czf "$WORK/archive" "$top"
# An earlier version is installed, so no packages are needed. An empty /run hides systemd.
mkdir -p "$WORK/local/bin"
ln -s /usr/local/lib/shoal/1/bin/shoal "$WORK/local/bin/shoal"
cp "$SHOAL_SOURCE/packaging/shoal-install" "$SHOAL_BUILD/libcall_log.so" "$WORK" # they may be below /usr/local
cd "$WORK"
SHOAL_BUILD=$WORK expect_exit 0 watched unshare -m sh -c 'mount --bind local /usr/local && mount -t tmpfs none /run &&
    exec sh shoal-install install archive'
expect_flush "write */$top/bin/shoal" 'syncfs /usr/local/*' 'rename * /usr/local/lib/shoal/2'
expect_flush 'rename * /usr/local/bin/shoal' 'syncfs /usr/local/*'
