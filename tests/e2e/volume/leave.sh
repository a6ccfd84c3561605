#!/usr/bin/env bash
# A worker hands the last copy of a volume over before it leaves, and stays as it was if it cannot.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

need rsync
rsync_holds_if "[ ! -e $WORK/held ]"
cluster_up 3
make_small_image
cluster_join 1
db_create 2 'exec sleep 1d'
tree_fill "$(data_on 2)"
before=$(tree_describe "$(data_on 2)")

say "-- no node can take it"
for i in 1 3; do expect_exit 0 shoal 1 node update --availability pause "h$i"; done
expect_error 'last copy of volume data.*no node can take it.*--force' shoal 2 leave

say "-- the move is cancelled while the worker waits for a manager that has restarted"
expect_exit 0 shoal 1 node update --availability active h3
: >"$WORK/hold"
fails_with 'its move has failed' shoal 2 leave &
client=$!
expect_within 60 test -e "$WORK/held"
expect_error 'already leaving' shoal 2 leave
daemon_restart 1 TERM
expect_within 60 shoal 1 volume move -d data h2
wait "$client" || fail "the leave was not refused"
rm "$WORK/hold"
expect_exit 0 db_is_on 2

say "-- the command and the API hand it over"
expect_exit 0 shoal 2 leave
[[ $ERR != *'stays on that host'* ]] || unexpected 'warned of a volume that it has handed over'
expect_exit 1 test -e "$(data_on 2)/kinds"
expect_within 60 db_is_on 3
expect_exit 0 shoal 1 node update --availability active h1
expect_success '^200$' api 3 POST /swarm/leave
expect_within 60 db_is_on 1
expect_prints "$before" tree_describe "$(data_on 1)"
for i in 2 3; do expect_within 60 shoal 1 node rm "h$i"; done

say "-- a worker without a leader says that it could not check"
expect_exit 0 shoal 2 join --token "$(shoal 1 token worker -q)" --advertise-addr "$(address 2)" "$(address 1):2377"
daemon_stop 1
expect_success 'not checked whether this node has the last copy' shoal 2 leave
