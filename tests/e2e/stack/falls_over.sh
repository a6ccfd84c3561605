#!/usr/bin/env bash
# A deploy whose manager fails while it waits gets its outcome from another manager of the context.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
cluster_up 3
make_small_image
cluster_join
expect_exit 0 shoal 2 image import "$WORK/image.tar" localhost/web:1
cd "$WORK"
mkdir shoal gate
shoal 1 info | jq --arg work "$WORK" \
    '{Cluster: .Swarm.Cluster.ID, Managers: [range(1; 4) | "unix://\($work)/\(.)/run/shoal.sock"]}' >shoal/cluster.json
cat >compose.yaml <<STACK
name: app
services:
  web:
    image: localhost/web:1
    command: sleep 1000
    stop_signal: KILL
    volumes: ["$WORK/gate:/gate"]
    healthcheck: {test: cat /gate/open, interval: 200ms, start_period: 10m, start_interval: 200ms}
    deploy: {placement: {constraints: [node.hostname==h2]}}
STACK

remembering() { env -u SHOAL_HOST -u DOCKER_HOST XDG_CONFIG_HOME="$WORK" "$SHOAL" "$@"; }
remembering stack deploy >deployed 2>&1 &
deploying=$!
expect_within 60 grep -q 'app_web: creating' deployed
daemon_stop 1 KILL
: >gate/open
wait $deploying || fail "the deploy has given up: $(cat deployed)"
grep -q 'app_web: ready' deployed || fail "the deploy has not shown its end: $(cat deployed)"

say "-- managers that are all slow are waited for"
kill -STOP "$(cat 2/pid)" "$(cat 3/pid)"
remembering info >asked 2>&1 &
asking=$!
expect_within 60 grep -q 'waiting longer' asked
kill -CONT "$(cat 2/pid)" "$(cat 3/pid)"
wait $asking || fail "the command has given up: $(cat asked)"
say "commands find a manager that works"
