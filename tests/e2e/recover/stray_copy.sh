#!/usr/bin/env bash
# A worker that held a mirrored volume becomes a cluster by hand. No task starts empty beside its copy.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh
. ../lib_two_machines.sh

two_machines_up 1 2
host_unplug 1
expect_exit 0 shoal 2 leave --force
expect_exit 0 shoal 2 init --advertise-addr "$(address 2)"
mirrored_db 2 --detach
expect_match_within 60 'h2 has what may be the last copy of the volume.*shoal volume adopt data.copied-' shoal 2 service why db
expect_match_within 60 'may be the last copy' shoal 2 doctor

say "-- nor after an adoption that has failed"
expect_match_within 90 'data\.copied-.* local' shoal 2 volume ls --cluster
files=$(echo "$(volumes_of 2)"/data.copied-*/_data)
mv "$files" "$files.away"
expect_error 'empty or gone' shoal 2 recover --take-over --yes
mv -T "$files.away" "$files"
expect_within 60 prints_no abandoned shoal 2 volume ls --cluster
expect_match_within 60 'h2 has what may be the last copy of the volume' shoal 2 service why db

say "-- the command finishes what was begun by hand"
expect_exit 0 shoal 2 recover --take-over --yes
expect_row 2 first

say "-- the former manager does not promote its outdated mirror"
host_boot 1
expect_match_within 60 'volume data waits for node h2' shoal 1 doctor
expect_prints 2 holder_of data 1
