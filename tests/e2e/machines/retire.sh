#!/usr/bin/env bash
# Machines join with labels, and one command retires each: a leader with data, and a dead namesake.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_volume.sh

need jq rsync
cluster_up 3
make_small_image
cluster_join 3
join() { shoal "$1" join --advertise-addr "$(address "$1")" "${@:2}" "$(address 2):2377"; } # HOST OPTION..
names() { shoal 2 node ls --format json | jq -r .HOSTNAME | sort | xargs; }

say "-- the refusals say what is at stake, and change nothing"
expect_error 'The other managers keep' shoal 3 leave
expect_error 'run the command on another manager' shoal 1 node retire h1
expect_error 'not found' shoal 2 node retire h9
expect_absent drain shoal 2 node ls

say "-- the leader stays while its volume has nowhere to go, and a second run finishes the work"
db_create 1 'exec sleep 1d'
tree_fill "$(data_on 1)"
before=$(tree_describe "$(data_on 1)")
expect_exit 0 shoal 1 volume create notes
expect_match_within 60 '^notes +h1 +local' shoal 2 volume ls --cluster
for i in 2 3; do expect_exit 0 shoal 2 node update --availability pause "h$i"; done
expect_error 'h1 is not retired' shoal 2 node retire h1
expect_exit 0 db_is_on 1
expect_success '"ControlAvailable": true' shoal 1 info
expect_exit 0 shoal 2 node update --availability active h3
expect_within 60 db_is_on 3
expect_success '^h1 is retired' shoal 2 node retire h1
expect_match 'stay on the disk of h1: notes$'
expect_prints "$before" tree_describe "$(data_on 3)"
expect_prints 'h2 h3' names
expect_match_within 30 '"LocalNodeState": "inactive"' shoal 1 info

say "-- a worker gets the labels that its token was made for, and no others"
expect_error 'not valid for these labels' join 1 --token "$(shoal 2 token worker -q)" --label zone=a
token=$(shoal 2 token worker -q --label zone=a --label "note=it's new")
expect_error 'not valid for these labels' join 1 --token "$token" --label zone=b --label "note=it's new"
expect_exit 0 join 1 --token "$token" --label "note=it's new" --label zone=a
expect_exit 0 shoal 2 node inspect h1
expect_json ".[0].Spec | .Role == \"worker\" and .Labels == {zone: \"a\", note: \"it's new\"}"
expect_success "join --token SHTKN[^ ]* --label 'zone=a' " shoal 2 token worker --label zone=a

say "-- a reinstalled machine is told from its dead namesake"
expect_exit 0 shoal 2 service create -d --name kept --constraint node.labels.zone==a --stop-signal KILL \
    --mount source=kept,target=/data web:1 sh -c 'echo row >/data/rows; exec sleep 1d'
expect_match_within 60 '^kept +h1 +held' shoal 2 volume ls --cluster
dead=$(shoal 2 node inspect h1 | jq -r '.[0].ID')
daemon_kill 1
group_kill "/$GROUP/h1"
mv "$WORK/1/state" "$WORK/1/former"
daemon_start 1
expect_exit 0 join 1 --token "$(shoal 2 token worker -q)"
expect_match_within 60 "ambiguous.* $dead at $(address 1) \(down\)" shoal 2 node retire h1
former=h1-old-${dead:0:5}
expect_match_within 60 "volume kept .*$former" shoal 2 service why kept
expect_error "$former has the last copy of volume kept" shoal 2 node retire "$former"
expect_exit 0 shoal 2 service rm kept
expect_match_within 60 'was down' shoal 2 node retire "$former"
expect_prints 'h1 h2 h3' names
expect_ready 2 1

say "-- the last manager is called that"
expect_exit 0 shoal 2 node demote h3
expect_error 'Removing the last manager erases' shoal 2 leave
expect_error 'is the last manager' shoal 2 node retire h2
