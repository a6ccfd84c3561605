#!/usr/bin/env bash
# A deploy that no node can take costs no task and holds up no other. A deploy starts a service that has given up.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need
cluster_up 1
make_small_image
cluster_join
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1

stack() { # VERB MEMORY
    shoal 1 stack "$1" -c - shop <<YAML
services:
  db:
    image: web:1
    command: [sh, -c, "until [ -e /tmp/end ]; do sleep 0.1; done; exit 1"]
    stop_signal: KILL
    volumes: ["rows:/rows"]
    deploy: {resources: {reservations: {memory: $2}}, restart_policy: {condition: none}, update_config: {monitor: 100ms}}
volumes: {rows: {}}
YAML
}
expect_exit 0 stack deploy 8M
before=$(rows 1 shop_db)

expect_success 'insufficient resources.*volume shop_rows is on h1.*reservations' stack diff 8000G
stack deploy 8000G >"$WORK/held" 2>&1 &
expect_why shop_db 'old tasks keep running.*reservations'
expect_prints "$before" rows 1 shop_db
expect_exit 0 stack deploy 9M
! wait $! || fail "the deploy that was replaced has succeeded"
expect_success 'replaced' shoal 1 stack history shop

expect_exit 0 shoal 1 exec -d shop_db.1 sh -c ': >/tmp/end'
expect_why shop_db given_up
expect_prints 'no changes' stack diff 9M
expect_success 'is started again' stack deploy 9M
expect_exit 0 running 1 shop_db 1
expect_success '^no changes' stack deploy 9M
