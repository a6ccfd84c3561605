#!/usr/bin/env bash
# Whatever input of a build changes, the cache gives what a fresh build does.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_dockerfiles.sh

need python3 git
[ "${MODE:=classic}" = classic ] || need_buildx
builders_up shoal
host 1 python3 -B build_cache.py "$MODE" "$WORK/1/run/shoal.sock" "$WORK/cases"
