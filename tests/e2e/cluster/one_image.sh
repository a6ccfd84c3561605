#!/usr/bin/env bash
# Machines whose image has keys make their own. Only the repetition of an interrupted join keeps them.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

keys_of() { cksum <"$WORK/$1/state/node/keys"; }
join() { shoal "$1" join --token "$token" --advertise-addr "$(address "$1")" "$(address 1):2377"; }

cluster_up 4
expect_exit 1 test -e "$WORK/1/state/node/keys"
expect_exit 0 shoal 1 init --advertise-addr "$(address 1)"
token=$(shoal 1 token worker -q)

say "-- the image is taken of a machine that has crashed while it joined"
ip -n "$CLUSTER-sw" link set p1 nomaster
join 2 >/dev/null 2>&1 &
expect_within 60 test -e "$WORK/2/state/member/data-key"
daemon_kill 2
ip -n "$CLUSTER-sw" link set p1 master br0
of_image=$(keys_of 2)
for i in 3 4; do
    daemon_stop "$i"
    cp -a "$WORK/2/state/." "$WORK/$i/state"
done
for i in 2 3 4; do daemon_start "$i"; done

for i in 2 3; do expect_exit 0 join "$i"; done
expect_exit 0 shoal 4 init --advertise-addr "$(address 4)"
expect_ready 1 2 3
expect_prints "$of_image" keys_of 2
for i in 3 4; do
    for file in node/keys member/data-key; do expect_exit 1 cmp "$WORK/2/state/$file" "$WORK/$i/state/$file"; done
done
