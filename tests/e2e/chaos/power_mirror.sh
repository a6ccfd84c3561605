#!/usr/bin/env bash
# A volume keeps its flushed writes when both of its copies lose power, and when the power fails after a conversion.
set -eu
cd "$(dirname "$0")"
. ./lib_power.sh

[ -c /dev/fuse ] || skip "the kernel lacks FUSE"
command -v rsync >/dev/null || skip "rsync is not installed"
lab "$SHOAL_SOURCE/chaos/scenarios/disks/mirror-without-power.txt"
