#!/usr/bin/env bash
# The path of a socket in an SSH address, which Debian 12's client refuses.
set -eu
cd "$(dirname "$0")"
. ../e2e/lib_cluster.sh
. ./lib_clients.sh
. ../e2e/lib_ssh.sh

ln -s shoal "$WORK/node-bin/docker"
URL=$URL$WORK/1/run/shoal.sock expect_exit 0 by_docker node ls
