#!/usr/bin/env bash
# The only manager is merely cut off while its worker takes over. It stops its tasks when the network returns.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh
. ../lib_two_machines.sh

expect_fenced() {
    expect_match_within 60 'h2 has taken over' shoal 1 doctor
    expect_within 60 prints_no 10.99.0.50 host 1 ip addr
    expect_within 60 runs_no_command 1 'sleep 1d'
    expect_within 60 node_is 1 1 pause
}

# The worker has no default address, and the manager must still find it afterwards.
cluster_join() {
    expect_success '^200$' api 1 POST /swarm/init "{\"AdvertiseAddr\": \"$(address 1)\", \"DataPathPort\": 7900}"
    expect_success '^200$' api 2 POST /swarm/join "{\"ListenAddr\": \"$(address 2):2400\", \"AdvertiseAddr\": \"$(address 2)\",
        \"RemoteAddrs\": [\"$(address 1):2377\"], \"JoinToken\": \"$(shoal 1 token worker -q)\"}"
    expect_ready 1 2
}

need ss
scale_timers 25
two_machines_up 1 1
expect_exit 0 shoal 1 address create public 10.99.0.50
expect_exit 0 shoal 1 service create --name plain --mode global --stop-grace-period 1h web:1 sleep 1d
ip -n "$CLUSTER-sw" link set p1 nomaster
expect_within 60 finds 2 no_manager
expect_exit 0 shoal 2 recover --take-over --yes
mirrored_db 2
write_row 2 second
write_row 1 alone
expect_exit 0 runs_command 1 'sleep 1d'
expect_match_within 60 10.99.0.50 host 1 ip addr

say "-- the survivor can still prove the takeover after a restart"
daemon_restart 2 TERM
expect_match_within 60 "$(address 2):2400 " host 2 ss -Hltn
expect_match_within 60 ':7900 ' host 2 ss -Hlun
ip -n "$CLUSTER-sw" link set p1 master br0
expect_fenced
write_row 2 third
expect_exit 1 prints_match 'shoal join --token' shoal 1 doctor
expect_error 'taken over' shoal 1 recover --take-over --yes

say "-- the manager remembers it while the survivor is away"
daemon_stop 2
daemon_restart 1 TERM
expect_within 60 fails_with 'stays paused' shoal 1 node update --availability active h1
expect_fenced

say "-- its owner may still choose its data"
expect_exit 0 shoal 1 node rm --force h2
expect_exit 0 shoal 1 node update --availability active h1
expect_row 1 alone
expect_running 1 plain 1
expect_match_within 60 10.99.0.50 host 1 ip addr
