#!/usr/bin/env bash
# The script that installs and goes back, on one machine, with an installer that only notes what it is asked.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_machines.sh

JOB=/var/lib/shoal/job job=$WORK/1/state/job
new_job() { # it blocks while $job/hold-NAME exists, and fails while $job/fail-NAME does
    rm -rf "$job"
    mkdir -p "$job/new"
    cp ../../../node/daemon/maintenance/guard.sh "$job"
    : >"$job/new/new"
    cat >"$job/shoal-install" <<'END'
cd "$(dirname "$0")"
name=$(basename "$2")
echo "$1 $name" >>calls
while [ -e "hold-$name" ]; do sleep 0.05; done
[ ! -e "fail-$name" ] || { echo "no $name"; exit 1; }
[ "$1" != repack ] || { mkdir "$2" && : >"$2/old"; }
END
}
run_guard() { machine 1 sh $JOB/guard.sh $JOB 1; }
expect_end() { # CALLS PATTERN
    expect_within 60 test -e "$job/result"
    expect_prints "$1" paste -sd , "$job/calls"
    expect_success "$2" cat "$job/result"
    expect_within 60 machine 1 sh -c '[ -z "$(find /etc/systemd/system -name "shoal*")" ]'
}
lose_power_during() { # NAME
    : >"$job/hold-$1"
    machine 1 systemd-run /bin/sh $JOB/guard.sh $JOB 1
    expect_within 60 grep -qx "install $1" "$job/calls"
    machine_reset 1
    rm "$job/hold-$1"
}

machines_up 1

say "-- confirmed, and run again"
new_job
: >"$job/confirmed"
expect_exit 0 run_guard
expect_exit 0 run_guard
expect_end "repack previous,install new" '^installed$'

say "-- not confirmed in time"
new_job
expect_exit 0 run_guard
expect_end "repack previous,install new,install old" "not ready within 1 s, so it has gone back"

say "-- nothing is installed without a way back"
new_job
: >"$job/fail-previous"
expect_exit 0 run_guard
expect_end "repack previous" "nothing was installed.*no previous"

say "-- the way back fails"
new_job
touch "$job"/fail-{new,old}
expect_exit 0 run_guard
expect_end "repack previous,install new,install old" "failed \(no new\), and it could not go back.*no old"

say "-- power is lost during the installation"
new_job
: >"$job/confirmed"
lose_power_during new
expect_end "repack previous,install new,install new" '^installed$'

say "-- and on the way back"
new_job
: >"$job/fail-new"
lose_power_during old
expect_end "repack previous,install new,install old,install old" "failed \(no new\), so it has gone back"
say ok
