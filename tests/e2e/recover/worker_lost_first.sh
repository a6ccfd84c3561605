#!/usr/bin/env bash
# An only manager that has seen its worker go down goes on after a boot. One that has not seen it waits.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh
. ../lib_two_machines.sh

has_address() { prints_match 10.99.0.50 host 1 ip addr; }

two_machines_up 1 1
expect_exit 0 shoal 1 address create public 10.99.0.50
host_unplug 2
expect_within 60 node_is 1 2 down
write_row 1 alone

say "-- a restart of its daemon stops nothing"
daemon_restart 1 TERM
write_row 1 restarted
expect_within 60 has_address

say "-- nor does a boot"
host_unplug 1
host_boot 1
expect_row 1 restarted
write_row 1 restarted
expect_within 60 has_address
host_boot 2
expect_mirror_on 2

say "-- it waits, without the address, for a worker that has outlived it"
host_unplug 1
host_unplug 2
host_boot 1
expect_match_within 60 'volume data waits for node h2' shoal 1 doctor
expect_exit 1 test -e "$(mounted_on 1)/row"
expect_match_within 60 'does not assign the address to any node, because node h2 may have taken over' shoal 1 doctor
expect_within 60 prints_no 10.99.0.50 host 1 ip addr

say "-- the worker's return ends the wait"
host_boot 2
expect_row 1 restarted
expect_match_within 60 'held by' shoal 1 address ls

say "-- and so does a takeover"
expect_mirror_on 2
host_unplug 1
host_unplug 2
host_boot 1
expect_match_within 60 'volume data waits for node h2' shoal 1 doctor
expect_exit 0 shoal 1 recover --take-over --yes
expect_row 1 restarted
expect_within 60 has_address
