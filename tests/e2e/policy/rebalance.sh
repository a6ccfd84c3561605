#!/usr/bin/env bash
# A node that returns gets its share, without a lost request.
# unit/node/manager/storage/replication/rebalance_rules has the services that stay.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq

is_even() { running_off 1 web 2 1 && running_off 1 web 2 2; }
has_converged() { shoal 1 service why web --format json | grep -q '"AsDesired": *true'; }
request() { host client curl -sf -m 20 "http://$(address 1):8080/"; }

cluster_up 2
make_small_image
cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_error 'must be a time' shoal 1 update --rebalance-delay soon
expect_exit 0 shoal 1 update --rebalance-delay 1s
expect_exit 0 shoal 1 node update --availability drain h2
quick=(--update-order start-first --update-monitor 100ms --stop-grace-period 3s)
expect_exit 0 shoal 1 service create --name web --replicas 4 "${quick[@]}" -p 8080:80 web:1 \
    sh -c "$(web_server hello)"
within 30 request || fail "web does not answer"

load_start requests request
expect_exit 0 shoal 1 node update --availability active h2
within 90 is_even || fail "the tasks are not even: $(rows 1 web)"
within 30 has_converged || fail "$(shoal 1 service why web)"
read -r good bad < <(load_stop requests)
say "$good requests answered, $bad lost"
[ "$good" -gt 0 ] || fail "no request was answered"
[ "$bad" = 0 ] || fail "requests were lost"
expect_exit 0 api 1 GET /tasks
expect_json 'map(select(.Rebalanced)) | length == 2'
