#!/usr/bin/env bash
# The guard of an upgrade has the way back on disk before it installs anything, and then its result.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ./lib_flushes.sh

need
[ -d /etc/systemd/system ] || skip "systemd is not installed"
mkdir "$WORK/job"
cd "$WORK/job"
: >confirmed
echo '[ "$1" != repack ] || { mkdir "$2" && : >"$2/package"; }' >shoal-install
expect_exit 0 watched unshare -m sh -c 'mount -t tmpfs units /etc/systemd/system && exec sh "$@"' \
    sh "$SHOAL_SOURCE/node/daemon/maintenance/guard.sh" "$PWD" 1
expect_flush '' 'flush */previous/package' 'rename * */saved'
expect_flush '' 'flush */multi-user.target.wants' 'rename * */saved'
expect_saved job saved
expect_saved job result
