#!/usr/bin/env bash
# A stack that the first release has deployed has its previous state in a config, and can be rolled back.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_upgrade.sh

need_released 4490a00
SHOAL=$RELEASED
cluster_up 1
make_image
cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
cd "$WORK"
cat >compose.yaml <<'FILE'
services:
  web: {image: "web:1", command: sleep 1d, stop_signal: SIGKILL, environment: {V: $V}, deploy: {update_config: {monitor: 100ms}}}
FILE
stack() { timeout 150 "$CURRENT" --socket "$WORK/1/run/shoal.sock" stack "$@"; }
has() { expect_exit 0 shoal 1 service inspect shop_web; expect_json ".[0].Spec.TaskTemplate.ContainerSpec.Env == [\"V=$1\"]"; }
outcomes() { stack history --format json shop | jq -rs 'map(.OUTCOME) | join(" ")'; }

say "-- that release's client deploys, and this client refuses its daemon"
V=1 expect_exit 0 shoal 1 stack deploy -c compose.yaml shop
V=2 expect_exit 0 shoal 1 stack deploy -c compose.yaml shop
V=3 expect_error "runs Shoal 0.1.0, and this client" stack deploy shop
has 2

say "-- the managers take over the stack and its record"
daemon_stop 1
# shellcheck disable=SC2034 # daemon_start runs it
SHOAL=$CURRENT
daemon_start 1
expect_within 30 stack history shop
V=2 expect_prints "no changes" stack deploy shop
expect_exit 0 stack rollback shop
has 1
expect_absent rollback shoal 1 config ls
expect_prints "done done" outcomes
