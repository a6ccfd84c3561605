#!/usr/bin/env bash
# Programs that use Docker's Python package work unchanged.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

python=/usr/bin/python3 # Debian's, which has Debian's packages
"$python" -c 'import docker' 2>/dev/null || skip "Docker's Python package is not installed"
need
cluster_up 1
make_image
DOCKER_HOST=unix://$WORK/1/run/shoal.sock timeout 180 "$python" python.py "$WORK/image.tar" "$(address 1)" ||
    fail "the program ended with $?"
say "the Python package works"
