#!/usr/bin/env bash
# The only manager is merely cut off while its worker takes over. It stops its commits when the network returns.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh
. ../lib_two_machines.sh

# A commit that has not ended after five seconds goes on waiting in the background.
commit_hangs() {
    shoal 1 exec db.1 sh -c 'echo fork >/data/row && echo written && busybox sync /data/row && echo committed' >"$WORK/fork" 2>&1 &
    ! within 5 ended $! && grep -q written "$WORK/fork"
}

scale_timers 25
two_machines_up 1 1
expect_exit 0 shoal 1 address create public 10.99.0.50
ip -n "$CLUSTER-sw" link set p1 nomaster
expect_within 60 finds 2 no_manager
expect_exit 0 shoal 2 recover --take-over --yes
mirrored_db 2
write_row 2 second
write_row 1 alone
expect_match_within 60 10.99.0.50 host 1 ip addr

say "-- the survivor can still prove the takeover after a restart"
daemon_restart 2 TERM
ip -n "$CLUSTER-sw" link set p1 master br0
expect_match_within 60 'blocks synced writes .fsync. on this machine, because h2 has taken over' shoal 1 doctor
expect_within 60 prints_no 10.99.0.50 host 1 ip addr
expect_within 60 commit_hangs
write_row 2 third
expect_error 'may have taken over' shoal 1 recover --take-over --yes
expect_absent committed cat "$WORK/fork"

expect_rejoin
expect_row 2 third
