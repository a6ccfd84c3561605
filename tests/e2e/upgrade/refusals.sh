#!/usr/bin/env bash
# A daemon does not open the state of a later release, and no installation skips a release while a daemon runs.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_machines.sh
. ../lib_maintenance.sh

minor=${VERSION#*.} minor=${minor%%.*}
OLDER=${VERSION%%.*}.$((minor - 2)).0 LATER=${VERSION%%.*}.$((minor + 2)).0
STATE=$WORK/1/state
files() { (cd "$STATE" && find . -printf '%p %s %T@ %C@\n' | sort); }
expect_no_start() { # PATTERN [OPTION..]
    local before
    before=$(files)
    expect_exit 2 machine 1 timeout 60 shoal daemon "${@:2}"
    expect_match "$1"
    expect_prints "$before" files
}

for version in "$OLDER" "$VERSION" "$LATER"; do make_package "$version"; done
machines_up 1
expect_exit 0 install_package 1 "$OLDER"
expect_within 60 machine 1 shoal version

say "-- the package refuses to replace a running daemon across a release"
expect_exit 1 install_package 1 "$VERSION"
expect_success "from $OLDER to $VERSION would skip a release" cat "$WORK/1/log"
expect_success "^shoal $OLDER " machine 1 shoal --version
expect_exit 0 machine 1 systemctl stop shoal.service
expect_exit 0 install_package 1 "$VERSION"
expect_within 60 shoal 1 version
cluster_join 1
expect_match_within 30 "^${VERSION%.*}\$" cat "$STATE/format"

say "-- so does shoal upgrade"
expect_error "from $VERSION to $LATER would skip a release; upgrade to [0-9]+.$((minor + 1)) first" shoal 1 upgrade "$(package_of "$LATER")"
expect_exit 1 test -e "$STATE/upgrade/job"

say "-- and the daemon, if the leader of an earlier release has ordered it"
expect_exit 0 machine 1 systemctl stop shoal.service
mkdir -p "$STATE/upgrade/job/previous"
touch "$STATE/upgrade/job/run" "$STATE/upgrade/job/previous/shoal-$OLDER-linux-x86_64.tar.gz"
expect_no_start "cannot join a running cluster of $OLDER"
rm -r "$STATE/upgrade/job"

say "-- a later format"
echo "${LATER%.*}" >"$STATE/format"
expect_no_start "has the format of release ${LATER%.*}, which version $VERSION cannot read"
expect_no_start "has the format of release ${LATER%.*}" --shut-down

say "-- a damaged format does not keep the machine from shutting down"
echo damaged >"$STATE/format"
expect_error 'format is damaged' machine 1 timeout 60 shoal daemon
expect_exit 0 machine 1 timeout 60 shoal daemon --shut-down
say ok
