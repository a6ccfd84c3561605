#!/usr/bin/env bash
# A deploy outlasts its command and the leader, and a second deploy waits for it.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
cluster_up 1
make_image
cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
cd "$WORK"
mkdir gate
cat >compose.yaml <<FILE
name: shop
x-base: &base {image: "web:1", stop_signal: SIGKILL, environment: {V: \$V}, volumes: ["$WORK/gate:/gate"]}
services:
  job: {<<: *base, command: "sh -c 'while test -e /gate/shut; do sleep 0.1; done; echo \$V >>/gate/runs'"}
  web:
    <<: *base
    command: sleep 1d
    depends_on: {job: {condition: service_completed_successfully}}
    deploy: {update_config: {monitor: 100ms}}
FILE
has() { expect_exit 0 shoal 1 service inspect shop_web; expect_json ".[0].Spec.TaskTemplate.ContainerSpec.Env == [\"V=$1\"]"; }
is_deploying() { shoal 1 stack history --format json shop | holds '.OUTCOME == "in_progress"'; }
V=1 expect_exit 0 shoal 1 stack deploy

say "-- the command and the leader die"
: >gate/shut
V=2 "$SHOAL" --socket "$WORK/1/run/shoal.sock" stack deploy >first 2>&1 &
first=$!
expect_within 30 grep -q 'shop_job: updating' first
kill -9 "$first"
wait "$first" 2>/dev/null || true
daemon_restart 1 KILL
expect_within 30 is_deploying

say "-- a second deploy waits, and then finds nothing to do"
V=2 shoal 1 stack deploy >second 2>&1 &
second=$!
expect_within 30 grep -q '^waiting for revision 2' second
has 1
rm gate/shut
wait "$second" || fail "the second deploy: $(cat second)"
expect_prints "no changes" tail -n 1 second
has 2
expect_prints 1 grep -c 2 gate/runs
