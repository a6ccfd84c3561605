#!/usr/bin/env bash
# The points of a volume, and a rewind to one of them, outlast a loss of power on both copies. The disks are slow.
set -eu
cd "$(dirname "$0")"
. ./lib_power.sh

[ -c /dev/fuse ] || skip "the kernel lacks FUSE"
command -v rsync >/dev/null || skip "rsync is not installed"
lab "$SHOAL_SOURCE/chaos/scenarios/disks/rewind-without-power.txt"
