#!/usr/bin/env bash
# Generic resources: offered by a daemon, reserved by services, passed as variables and CDI devices.
# shellcheck disable=SC2016 # expanded in containers
set -eu
cd "$(dirname "$0")"
. ../lib_task.sh

pair_up
nsenter -t "$(cat "$WORK/2/mounts.pid")" -m sh -ec 'mount -t tmpfs none /run; mkdir /run/cdi; cat >/run/cdi/gpu.yaml' <<END
cdiVersion: 0.7.0
kind: example.com/gpu
devices:
- {name: a, containerEdits: {deviceNodes: [{path: /dev/gpu-a, hostPath: /dev/zero}]}}
- {name: b, containerEdits: {deviceNodes: [{path: /dev/gpu-b, hostPath: /dev/zero}]}}
END
worker_restart TERM --node-generic-resource gpu=example.com/gpu=a --node-generic-resource gpu=example.com/gpu=b \
    --node-generic-resource licence=5
expect_match_within 30 'example.com/gpu=b' docker node inspect h2
program=(--stop-signal KILL web:1 sh -c 'echo $DOCKER_RESOURCE_GPU $DOCKER_RESOURCE_LICENCE /dev/gpu*; exec sleep 1000')

say "-- each task gets its own device"
expect_exit 0 docker service create -d --name first --replicas 2 --generic-resource gpu=1 --generic-resource licence=2 "${program[@]}"
expect_match_within 30 '^example.com/gpu=a 2 /dev/gpu-a$' shoal 1 service logs first
expect_match_within 30 '^example.com/gpu=b 2 /dev/gpu-b$' shoal 1 service logs first

say "-- another service waits until they are free"
expect_exit 0 shoal 1 service create -d --name second --generic-resource gpu=2 "${program[@]}"
expect_match_within 30 'not enough gpu on 2 of 2 nodes: each task reserves 2' shoal 1 service why second
expect_exit 0 shoal 1 service update -d --generic-resource-rm gpu first
expect_match_within 30 '^example.com/gpu=a,example.com/gpu=b /dev/gpu-a /dev/gpu-b$' shoal 1 service logs second

say "-- mistakes"
expect_error 'must be KIND=COUNT' shoal 1 service create --generic-resource gpu=a web:1
expect_error 'node-generic-resource gpu: must be KIND=' host 2 "$SHOAL" daemon --state-dir "$WORK/2/state" \
    --run-dir "$WORK/2/run" --node-generic-resource gpu
