#!/usr/bin/env bash
# A cluster of the first release is upgraded offline. A node that stays behind counts as down, and cannot join.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_upgrade.sh

while_worker_is_behind() {
    expect_within 90 node_is 1 4 down
    expect_error 'node h4 has version 0.1.0, and counts as down' shoal 1 doctor
    expect_match 'systemctl stop shoal-containers shoal'
    expect_error "this machine has Shoal 0.1.0, and the cluster needs .* install version $VERSION" \
        "$RELEASED" --socket "$WORK/5/run/shoal.sock" join --token "$(shoal 1 token worker -q)" \
        --advertise-addr "$(address 5)" "$(address 1):2377"
}

upgrade_offline "$(head -n 1 ../../gate/releases.txt)"
