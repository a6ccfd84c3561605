#!/usr/bin/env bash
# What a node of version 0.6.0 stored opens whole.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_upgrade.sh

upgrade_state b12904fa
