#!/usr/bin/env bash
# A cluster of version 0.16.0 upgrades itself, and goes back.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_machines.sh
. ../lib_maintenance.sh
. ../lib_upgrade.sh

upgrade_and_return 4c6863cb 0.16.0
