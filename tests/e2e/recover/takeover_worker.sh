#!/usr/bin/env bash
# The only manager is lost with the volume. Its worker takes over, and the manager cannot fork the data.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh
. ../lib_two_machines.sh

two_machines_up 1 1
expect_exit 0 shoal 1 service create --name idle --stop-signal KILL \
    --mount type=volume,source=empty,target=/data,volume-label=shoal.volume.mirror=64M web:1 sleep 1d
expect_volume 1 empty Mirror.Set.InSync=true
for i in 1 2; do expect_error 'is not reported as down' shoal "$i" recover --take-over --yes; done

say "-- doctor and recover lead to the command, which asks first"
host_unplug 1
expect_match_within 60 'shoal recover --take-over' shoal 2 doctor
expect_error 'shoal recover --take-over' shoal 2 recover
expect_error 'confirm with --yes' shoal 2 recover --take-over </dev/null
expect_success 'deploy your stacks again' shoal 2 recover --take-over --yes
mirrored_db 2
expect_row 2 first
write_row 2 second

say "-- the manager returns with its quorum, and waits"
host_boot 1
expect_match_within 60 'volume data waits for node h2' shoal 1 doctor
expect_exit 1 test -e "$(mounted_on 1)/row"
expect_rejoin
expect_row 2 second
