#!/usr/bin/env bash
# A worker that has older data of a volume takes over with its mirror, although its daemon is killed meanwhile.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh
. ../lib_two_machines.sh

two_machines_up 1 1

say "-- the first takeover leaves older data on host 1"
host_unplug 1
expect_within 60 finds 2 no_manager
expect_exit 0 shoal 2 recover --take-over --yes
host_boot 1
expect_match_within 60 'h2 has taken over' shoal 1 doctor
mirrored_db 2
expect_row 2 first
expect_rejoin
write_row 2 second

say "-- the second shows both copies"
host_unplug 2
expect_within 60 finds 1 no_manager
expect_error 'confirm with --yes' shoal 1 recover --take-over </dev/null
expect_match '^data +mirror +last updated .* ago +continues'
expect_match '^data +leftover +no newer than .* ago +kept as data.copied-'

say "-- and is completed without its client"
shoal 1 recover --take-over --yes >"$WORK/client" 2>&1 &
expect_within 60 test -e "$WORK/1/state/takeover"
daemon_restart 1 KILL
expect_within 120 test ! -e "$WORK/1/state/takeover"
mirrored_db 1
expect_row 1 second
