#!/usr/bin/env bash
# A cluster of version 0.1.0 is upgraded host by host while its services run.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_upgrade.sh

upgrade_cluster 4490a00
