#!/usr/bin/env bash
# Deploys belong to the cluster: they outlast the command and the leader.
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
    command: \${WEB:-sleep 1d}
    depends_on: {job: {condition: service_completed_successfully}}
    deploy: {update_config: {monitor: "\${MONITOR:-100ms}"}}
FILE
stack() { timeout 150 "$SHOAL" --socket "$WORK/1/run/shoal.sock" stack "$@"; }
has() { expect_exit 0 shoal 1 service inspect shop_web; expect_json ".[0].Spec.TaskTemplate.ContainerSpec.Env == [\"V=$1\"]"; }
outcomes() { stack history --format json shop | jq -rs 'map(.OUTCOME) | join(" ")'; }
ends_with() { [[ $(outcomes) == *"$1" ]]; }

say "-- a deploy that fails is rolled back, and so is one that the user takes back"
V=1 expect_exit 0 stack deploy
expect_match '^shop_job: completed'
V=2 expect_exit 0 stack deploy
V=x WEB=false MONITOR=2m expect_error "stack shop was rolled back" stack deploy
V=2 expect_prints "no changes" stack deploy
expect_exit 0 stack rollback --to 1 shop
has 1
expect_prints "done done rolled_back done" outcomes

say "-- the command and the leader die; a second deploy waits"
: >gate/shut
V=3 "$SHOAL" --socket "$WORK/1/run/shoal.sock" stack deploy >first 2>&1 &
first=$!
expect_within 30 grep -q 'shop_job: updating' first
kill -9 "$first"
wait "$first" 2>/dev/null || true
daemon_restart 1 KILL
expect_within 30 ends_with in_progress
V=3 stack deploy >second 2>&1 &
second=$!
expect_within 30 grep -q '^waiting for revision 5' second
has 1
rm gate/shut
wait "$second" || fail "the second deploy: $(cat second)"
expect_prints "no changes" tail -n 1 second
has 3
expect_prints 1 grep -c 3 gate/runs

say "-- a failure that is kept is no target, and is not 'no changes'"
export V=4 WEB=false MONITOR=2m
expect_error "deployed in part" stack deploy --no-rollback
expect_match 'shop_web failed: '
run_command shoal 1 doctor
expect_match 'stack shop: the last deploy has failed'
expect_success 'shoal_stack_deploy\{stack="shop",verdict="failed"\} 1' api 1 GET /metrics
expect_success '"StackVerdict": ?"failed"' api 1 GET /overview
expect_error "stack shop was rolled back" stack deploy --timeout 3s
[[ $OUT != *"no changes"* ]] || unexpected "called a failed deploy unchanged"
has 3
expect_error "revision 6 is not kept" stack rollback --to 6 shop
expect_exit 2 stack rollback --to last shop
expect_exit 0 stack rollback --to 2 shop
has 2
expect_success '^8 .* uid:0.* rollback to 2 +done' stack history shop
expect_exit 0 stack rm shop
expect_error "stack shop not found" stack history shop
say "deploys belong to the cluster"
