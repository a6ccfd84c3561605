#!/usr/bin/env bash
# The cases that ../e2e/image/dockerfiles.sh leaves out, through plain `docker build`. ALL=1: every case.
# The variables of that test apply.
set -eu
cd "$(dirname "$0")"
. ../e2e/lib_cluster.sh
. ../e2e/lib_dockerfiles.sh

if [ -n "${ALL:-}" ]; then compare_dockerfiles all; else compare_dockerfiles remaining; fi
