#!/usr/bin/env bash
# The Dockerfiles of dockerfiles/ give the images that Docker's BuildKit gave, through POST /build.
# dockerfiles.py describes their format.
#   ONLY=REGEX    only the cases whose FILE/NAME matches
#   JOBS=N        builds at a time (2)
#   VERBOSE=1     prints every case with the output of its build
#   PEER=/FOLDER  builds all with the dockerd in it (../../bench/cluster/lib_peer.sh), and docker 29 and buildx from PATH
#   REWRITE=1     with PEER: records the results
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_dockerfiles.sh

compare_dockerfiles classic
