#!/usr/bin/env bash
# A job runs exactly once when `shoal stack deploy` has to repeat its update.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need python3
python3 retry.py "$SHOAL" "$WORK"
