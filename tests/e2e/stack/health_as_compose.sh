#!/usr/bin/env bash
# In a stack with the key, health checks may need each other or pass late. A version that is never healthy still fails,
# and gets no client while another task is ready.
# shellcheck disable=SC2016 # for the containers' shells
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
cluster_up 1
make_small_image
cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
mkdir "$WORK/shop"
cd "$WORK/shop"
cat >compose.yaml <<'YAML'
x-shoal: {survive: true}
x-box: &box
  image: web:1
  stop_signal: KILL
  command: sh -c 'echo old >/tmp/name; exec httpd -f -h /tmp'
x-check: &check {interval: 500ms, timeout: 30s, retries: 1000}
services:
  api:
    <<: *box
    healthcheck: {<<: *check, test: "wget -O /dev/null http://front/name"}
    deploy: {endpoint_mode: dnsrr}
  front:
    <<: *box
    depends_on: [api]
    healthcheck: {<<: *check, test: "wget -O /dev/null http://api/name && busybox grep old /tmp/name"}
    deploy: {update_config: {order: start-first, monitor: 100ms}}
  slow:
    <<: *box
    healthcheck: {test: "echo old >>/tmp/checks; [ $$(busybox grep -c old /tmp/checks) -gt 4 ]", interval: 300ms, timeout: 30s, retries: 2}
    deploy: {restart_policy: {delay: 100ms}, update_config: {monitor: 100ms}}
  last:
    <<: *box
    depends_on: {slow: {condition: service_healthy}}
    healthcheck: {test: "[ ${VERSION:-old} = old ]", interval: 300ms, timeout: 30s, retries: 2}
    deploy: {update_config: {monitor: 100ms}}
YAML

say "-- checks that need each other, and one that passes only after its retries"
expect_success '^note: unlike under Compose' shoal 1 stack deploy --timeout 2m
expect_prints 'no changes' shoal 1 stack diff

say "-- a starting task gets no client while another is ready"
expect_exit 0 shoal 1 service update -d shop_front --args "sh -c 'echo new >/tmp/name; exec httpd -f -h /tmp'"
new_task_serves() {
    local id
    id=$(api 1 GET /tasks | jq -r '.[] | select(.Status.State == "starting") | .ID')
    [ -n "$id" ] && [ "$(shoal 1 exec shop_last.1 wget -qO- "http://${id:0:12}/name")" = new ]
}
expect_within 60 new_task_serves
expect_prints old shoal 1 exec shop_last.1 sh -c 'for i in $(seq 30); do wget -qO- http://front/name; done | busybox sort -u'
expect_exit 0 shoal 1 service rollback shop_front

say "-- a version that is never healthy fails the deploy"
VERSION=new expect_error 'shop_last failed.*unhealthy' shoal 1 stack deploy
expect_prints 'no changes' shoal 1 stack diff
say "health is judged as under Compose, and still guards updates"
