# shellcheck shell=bash
# How a script ends early that does not use lib_cluster.sh.

skip() { echo "skipped: $*"; exit 77; }
fail() { echo "FAILED: $*" >&2; exit 1; }
