#!/usr/bin/env bash
# A task that fits nowhere else survives an outage; a drain ends with an empty node or with a reason.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
cluster_up 2
make_small_image
cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_error 'must be 1s or more' shoal 1 update --down-after 0s
expect_error '24h at most' shoal 1 update --down-after 25h
expect_exit 0 shoal 1 update --down-after 3s
expect_exit 0 api 1 GET /swarm
expect_json '.Spec.Dispatcher.HeartbeatPeriod == 1000000000'

expect_exit 0 shoal 1 service create --name pinned --constraint node.hostname==h2 --stop-signal KILL \
    web:1 sleep 1d
has_converged() { shoal 1 service why pinned --format json | grep -q '"AsDesired": *true'; }
first=$(containers 2)
daemon_kill 2
within 60 node_is 1 2 down || fail "h2 is not down"
daemon_start 2
expect_ready 1 2
within 30 has_converged || fail "$(shoal 1 service why pinned)"
[ "$(containers 2)" = "$first" ] || fail "the outage has restarted the task"

expect_error 'needs --availability drain' shoal 1 node update --wait h2
expect_error 'service pinned: .* finds no node' shoal 1 node update --availability drain --wait h2
expect_exit 0 shoal 1 service update -d --constraint-rm node.hostname==h2 pinned
expect_success 'h2 runs no task' shoal 1 node update --availability drain --wait h2
[ -z "$(containers 2)" ] || fail "a container is left on h2"
within 30 running_off 1 pinned 1 2 || fail "the task has not moved: $(rows 1 pinned)"
