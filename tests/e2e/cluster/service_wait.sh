#!/usr/bin/env bash
# `shoal service update` waits for the outcome of its change, and exits by it.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq

say "-- it does not wait for a node that the update skips"
cluster_up 1
cluster_join
make_small_image
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 1 service create --name web --mode global --update-monitor 1ms --stop-signal KILL web:1 sleep 1d
expect_running 1 web 1
expect_exit 0 shoal 1 node update --availability pause h1
expect_exit 0 timeout 60 "$SHOAL" --socket "$WORK/1/run/shoal.sock" service update --force web
expect_exit 0 shoal 1 node update --availability active h1

say "-- an update that fails says so, also when it is repeated"
expect_exit 0 shoal 1 service create --name app --update-monitor 1ms --restart-delay 100ms --stop-signal KILL web:1 sleep 1d
expect_error 'the change is paused' shoal 1 service update --entrypoint /missing app
expect_error 'the change has failed' shoal 1 service update --entrypoint /missing app
shoal 1 service why app | grep -q '^its last change has failed' || fail "why names no outcome"
expect_error 'must be a number from 1 to 3' shoal 1 service rollback --to 4 app
expect_exit 0 shoal 1 service rollback --to 1 app
expect_error 'the change was rolled back' shoal 1 service update --update-failure-action rollback --entrypoint /missing app
history=$(shoal 1 service history --format json app | jq -rs 'map("\(.CAUSE):\(.OUTCOME)") | join(" ")')
[ "$history" = "create:done update:paused update:failed rollback:done update:rolled_back automatic_rollback:done" ] ||
    fail "history: $history"
shoal 1 service history app | grep -q '^1 .* uid:0' || fail "the history names no author"

say "-- canaries wait for a user, or for a check that reaches them"
expect_exit 0 shoal 1 network create --driver overlay back
expect_exit 0 shoal 1 service create --name shop --network back --env V=1 --update-monitor 1ms --stop-signal KILL \
    --ready-cmd 'wget -q -O /dev/null http://127.0.0.1/' web:1 sh -c 'echo $V >/tmp/index.html; exec httpd -f -h /tmp'
said=$(shoal 1 service update --canary 1 --env-add V=2 shop) || fail "canary: $said"
grep -q 'the change is held' <<<"$said" || fail "canary: $said"
expect_exit 0 shoal 1 service promote shop
expect_error 'has no canaries' shoal 1 service promote shop
# shellcheck disable=SC2016 # the container's shell expands it
check='wget -q -O - http://$SHOAL_CANARIES/ | grep -qx 3'
expect_exit 0 shoal 1 service update --canary-check "$check" --env-add V=3 shop
expect_error 'rolled back because the check shop-check-' shoal 1 service update --env-add V=4 shop
