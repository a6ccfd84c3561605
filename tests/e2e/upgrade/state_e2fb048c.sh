#!/usr/bin/env bash
# What a node of version 0.13.1 stored opens whole.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_upgrade.sh

upgrade_state e2fb048c
