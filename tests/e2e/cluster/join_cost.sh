#!/usr/bin/env bash
# What a worker's join costs, in counts that do not depend on the machine: log entries, and connections.
# unit/node/manager/reconcile/scale counts the frames for other nodes.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

JOINS=5
ENTRIES_MAX=6     # its admission, its state, and its description as its parts start
CONNECTIONS_MAX=2 # one for the certificate, and its link

entries() { api 1 GET /metrics 2>/dev/null | awk '$1 == "shoal_raft_applied_index" { print $2 }'; }
connections() { host 1 awk '/^Tcp: [0-9]/ { print $6 + $7 }' /proc/net/snmp; } # opened and accepted
expect_cost() { # WHAT COUNT MAX
    say "$JOINS joins: $2 $1"
    (($2 >= JOINS && $2 <= JOINS * $3)) || fail "a join may cost 1 to $3 $1"
}

need
cluster_up $((JOINS + 1))
HOSTS=1 cluster_join
token=$(shoal 1 token worker -q)
expect_settled
first_entry=$(entries) first_connection=$(connections)
for i in $(seq 2 "$HOSTS"); do
    expect_exit 0 shoal "$i" join --token "$token" --advertise-addr "$(address "$i")" "$(address 1):2377"
    expect_ready 1 "$i"
done
expect_settled
expect_cost "log entries" $(($(entries) - first_entry)) $ENTRIES_MAX
expect_cost "connections of the manager" $(($(connections) - first_connection)) $CONNECTIONS_MAX
