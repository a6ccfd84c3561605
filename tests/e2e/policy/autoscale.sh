#!/usr/bin/env bash
# Replicas follow requests and CPU that a worker measures; `service why` has the reason.
# unit/node/manager/policy/policy_rules has the rules, and the way down.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq

cluster_up 2
make_small_image
cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_error 'must be a number' shoal 1 service create --autoscale-max 3 --autoscale-cpu 50% web:1

expect_exit 0 shoal 1 service create --name busy --limit-cpu 0.05 --autoscale-max 2 --autoscale-cpu 0.002 \
    --autoscale-warm-up 1s web:1 sh -c 'while :; do :; done'
expect_exit 0 shoal 1 service create --name web --constraint node.role==worker -p 8080:80 web:1 \
    sh -c "$(web_server hello)"
expect_exit 0 shoal 1 service update --autoscale-max 3 --autoscale-requests 0.2 web

load_start requests ask 1
expect_why busy 'from 1 to 2 replicas at .* CPUs per task'
expect_why web 'to 3 replicas at .* requests/s per task'
expect_running 1 web 3
shoal 1 service why web
load_stop requests >/dev/null

expect_error 'must be 1 to 3' shoal 1 service scale web=0
expect_exit 0 shoal 1 service update --no-autoscale --replicas 0 web
