#!/usr/bin/env bash
# What a node of version 0.14.0 stored opens whole.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_upgrade.sh

upgrade_state 5dd916d5
