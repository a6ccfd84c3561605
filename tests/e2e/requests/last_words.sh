#!/usr/bin/env bash
# One node leaves and another shuts down. Their tasks need longer to finish than a node waits for its drain, and
# still reach another node's service.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

cluster_up 3
cluster_join 1
make_small_image
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null
mkdir "$WORK/notes"
create() { # NAME HOST OPTION..
    expect_exit 0 shoal 1 service create -d --name "$1" --constraint "node.hostname==h$2" --network back "${@:3}"
}
expect_exit 0 shoal 1 network create back
create queue 1 --stop-signal KILL web:1 sh -c "$(web_server queue)"
expect_running 1 queue 1
for i in 2 3; do
    # A node waits 30 s for its drain. The task looks the queue up only afterwards.
    create "worker$i" $i --stop-grace-period 5m --mount "type=bind,src=$WORK/notes,dst=/notes" web:1 sh -c \
        "trap 'sleep 33; busybox timeout 10 wget -qO /notes/done$i \$(nslookup -type=a queue | sed -n \"s/^Address: //p\"); exit' TERM
        : >/notes/ready$i; while :; do sleep 1; done"
done
for i in 2 3; do expect_within 60 test -e "$WORK/notes/ready$i"; done
expect_settled

shut_down 3 &
down=$!
expect_exit 0 shoal 2 leave --force
wait $down || fail "the shutdown"
expect_success '^queue ' cat "$WORK/notes/done2"
expect_success '^queue ' cat "$WORK/notes/done3"
for i in 2 3; do expect_within 30 node_is 1 $i down; done
