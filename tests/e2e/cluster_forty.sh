#!/usr/bin/env bash
# Forty nodes: the workers join all at once, each with one command, and a global service with a network
# and an image that only one node has runs on all.
set -eu
cd "$(dirname "$0")"
. ./lib_cluster.sh
. ./lib_scale.sh

need jq
scale_up 40
scale_join
scale_deploy
say "40 nodes run the service"
