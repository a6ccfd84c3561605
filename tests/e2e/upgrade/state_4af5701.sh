#!/usr/bin/env bash
# What a node of the early build of 0.1.0 stored opens whole.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_upgrade.sh

upgrade_state 4af5701
