#!/usr/bin/env bash
# One of two managers is lost with the volume. The other takes over, and the first cannot fork the data.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh
. ../lib_two_machines.sh

two_machines_up 2 1
expect_error 'is not reported as down' shoal 2 recover --take-over --yes

say "-- doctor and recover lead to the command, which asks first, and ends a pause"
expect_exit 0 shoal 1 node update --availability pause h2
expect_settled
host_unplug 1
expect_match_within 60 'shoal recover --take-over' shoal 2 doctor
expect_error 'shoal recover --take-over' shoal 2 recover </dev/null
expect_error 'confirm with --yes' shoal 2 recover --take-over </dev/null
expect_success 'volume data is on h2' shoal 2 recover --take-over --yes
expect_row 2 first
write_row 2 second
expect_exit 0 shoal 2 recover --take-over --yes

say "-- the other machine returns"
host_boot 1
expect_match_within 60 'shoal leave --force' shoal 1 doctor
expect_error 'can mean that the other machine has already taken over' shoal 1 recover --take-over --yes
expect_exit 1 test -e "$(mounted_on 1)/row"
expect_rejoin
expect_row 2 second

say "-- a manager that starts without its worker waits, until it is told to take over"
host_unplug 2
host_unplug 1
host_boot 2
expect_match_within 60 'volume data waits for node h1' shoal 2 doctor
expect_exit 0 shoal 2 recover --take-over --yes
expect_row 2 second
