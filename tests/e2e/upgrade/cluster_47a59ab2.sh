#!/usr/bin/env bash
# A cluster of version 0.5.0 upgrades itself with `shoal upgrade`, and then goes back host by host. Its services, a
# claimed volume with a standby copy, a network rule and a grant are in use all the while.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_machines.sh
. ../lib_maintenance.sh
. ../lib_upgrade.sh
need rsync

OLD=0.5.0
runs_version() { shoal 1 node ls --format json | holds "select(.HOSTNAME == \"h$1\") | .VERSION == \"$2\""; } # HOST VERSION
copies() { ls -A "$WORK/1/state/runtime/volumes/.copies"; }
expect_all_kept() {
    expect_protected
    expect_prints "$standby" copies
}

need_released 47a59ab2
make_package "$VERSION"
make_released_package "$RELEASE" $OLD "$RELEASED"
export SHOAL=$RELEASED
packaged_cluster_up 4 $OLD
start_work
protect
expect_success 'has a standby copy on h1' shoal 1 volume standby --every 1h rows h1
standby=$(copies)
expect_all_kept

say "-- the released client and leader upgrade the cluster"
expect_success "^all nodes run $VERSION" shoal 1 upgrade "$(package_of "$VERSION")"
export SHOAL=$CURRENT
expect_upgraded
expect_all_kept
works_together 0

say "-- the way back: the followers, the leader, and the worker"
lead=$(leader 1)
for i in $(seq 1 3 | grep -vx "$lead") "$lead" 4; do
    expect_exit 0 install_package "$i" $OLD
    for manager in 1 2 3; do expect_ready "$manager" "$i"; done
    expect_within 30 runs_version "$i" $OLD
    say "-- host $i has gone back"
    expect_all_kept
    [ "$i" = 4 ] || works_together "$i"
done
expect_work_undisturbed
say ok
