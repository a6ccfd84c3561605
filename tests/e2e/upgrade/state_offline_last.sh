#!/usr/bin/env bash
# What three managers of the last release stored opens whole. A node that stays behind keeps working.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_upgrade.sh

while_worker_is_behind() {
    expect_ready 1 4
    expect_running 1 db 1
    expect_match_within 30 "cluster's version stays .*, because node h4 has version" shoal 1 doctor
}

upgrade_offline "$(tail -n 1 ../../gate/releases.txt)"
