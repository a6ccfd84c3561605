#!/usr/bin/env bash
# Once expect_settled has returned, a change is in force on every node; and it does not return before.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need
cluster_up 3
make_small_image
cluster_join 2
for i in 1 2 3; do expect_exit 0 shoal "$i" image import "$WORK/image.tar" web:1; done
is_left() { [[ $(backlog) = "$1"* ]]; } # WORK

say "-- a service that was only asked for answers on every node, and its successor too"
expect_exit 0 shoal 1 service create -d --name web --replicas 2 -p 8080:80 --stop-signal KILL --update-monitor 1s \
    web:1 sh -c "$(web_server one)"
expect_settled
for i in 1 2 3; do expect_success '^one ' ask "$i"; done
expect_exit 0 shoal 2 service rm web
expect_exit 0 shoal 2 service create -d --name next --replicas 2 -p 8081:80 --stop-signal KILL web:1 sh -c "$(web_server two)"
expect_settled
for i in 1 2 3; do
    expect_success '^two ' ask "$i" 8081
    expect_exit 7 ask "$i"
    expect_absent ' web\.' shoal "$i" container ls -a
done

say "-- a task that waits for its health check keeps the cluster from settling"
expect_exit 0 shoal 1 service create -d --name slow --constraint node.hostname==h3 --stop-signal KILL \
    --health-cmd 'test -e /tmp/well' --health-interval 200ms --health-start-period 1h web:1 sleep 1d
expect_within 30 runs_command 3 'sleep 1d'
expect_exit 1 is_settled
expect_within 30 shoal 1 exec slow.1 sh -c ': >/tmp/well'
expect_settled

say "-- a frozen daemon keeps the cluster from settling, but one that has ended does not"
kill -STOP "$(cat "$WORK/3/pid")"
expect_exit 0 is_left 'a daemon does not answer'
host_kill 3
expect_exit 0 shoal 1 service rm slow
expect_settled
expect_exit 0 running_off 1 next 2 3
