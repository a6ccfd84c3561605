#!/usr/bin/env bash
# `network_mode: service:x` and generic_resources in a stack.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
DAEMON_OPTIONS+=(--node-generic-resource licence=5)
cluster_up 1
make_small_image
cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" localhost/web:1
cd "$WORK"

answer() { [ "$(ask 1)" = "$1" ]; }
answers() { within 30 answer "$1" || fail "the sidecar answers '$(ask 1)', not '$1'"; }
cat >compose.yaml <<'FILE'
name: shop
x-base: &base {image: "localhost/web:1", stop_signal: SIGKILL}
services:
  app:
    <<: *base
    command: sh -c 'echo $$DOCKER_RESOURCE_LICENCE >/data/licences; exec sleep 1d'
    healthcheck: {test: test -s /data/licences, interval: 300ms, retries: 1000}
    ports: ["8080:80"]
    volumes: ["data:/data"]
    deploy:
      update_config: {monitor: 100ms}
      resources: {reservations: {generic_resources: [discrete_resource_spec: {kind: licence, value: 2}]}}
  front:
    <<: *base
    command: sh -c 'echo $$(cat /data/licences /run/secrets/word) $$COLOUR >/tmp/index.html; exec httpd -f -h /tmp'
    environment: [COLOUR]
    network_mode: service:app
    volumes_from: [app]
    secrets: [word]
    mem_limit: 64m
volumes: {data: }
secrets: {word: {content: one}}
FILE
export COLOUR=blue
expect_exit 0 shoal 1 stack deploy --timeout 90s
answers "2 one blue"
expect_exit 0 shoal 1 stack diff --exit-code
COLOUR=red
expect_exit 0 shoal 1 stack deploy --timeout 90s
expect_match '^    ~ Sidecars.front.Env: COLOUR \(changed\)'
answers "2 one red"
expect_exit 0 shoal 1 stack rollback --timeout 90s shop
answers "2 one blue"
say "a stack has sidecars and generic resources"
