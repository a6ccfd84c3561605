#!/usr/bin/env bash
# A second cluster is set up by name, on machines that have Docker's bridge, and is used at a terminal.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_machines.sh
. ../lib_setup.sh
need script
setup_up 3

user() { laptop env SHOAL_RELEASES=file:///tmp shoal "$@"; }

say "-- a file that no sum covers is named"
expect_success "$PACKAGE is not checked" laptop sh -c 'shoal init --package /tmp root@h1 2>&1'

say "-- Docker's bridge does not make the address ambiguous"
for i in 2 3; do
    machine $i sh -ec 'ip link add docker0 type bridge; ip address add 172.17.0.1/16 dev docker0; ip link set docker0 up'
done
expect_success 'Commands now go to cluster staging' user init --name staging root@h2
expect_success 'h3: ready as a worker' laptop sh -c 'shoal node add --package file:///tmp root@h3 2>&1'
[[ $OUT == 'shoal: using the cluster staging'* ]] || unexpected "does not name its cluster first"
expect_absent 172.17 user node ls

say "-- no status line erases a question of ssh"
machine_wrap laptop ssh 'case "$*" in *dial-stdio) ! mkdir ~/asked 2>/dev/null || { printf Passphrase: >/dev/tty; sleep 4; echo typed >/dev/tty; } ;; esac
    exec /usr/bin/ssh "$@"'
expect_success Passphrase:typed laptop script -qec 'shoal node ls' /dev/null </dev/null
say "a second cluster has its name"
