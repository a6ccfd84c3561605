#!/usr/bin/env bash
# Services follow a new version of a secret or config, or roll back; unused versions are removed.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq curl

names_are() { [ "$(shoal 1 "$1" ls --format json | jq -r .NAME | sort | xargs)" = "$2" ]; }
has_logged() { shoal 1 service logs app | grep -q "$1"; }

cluster_up 1
make_image
cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 1 secret create key <<<one
expect_exit 0 shoal 1 config create page <<<red
# shellcheck disable=SC2016 # the container's shell expands it
expect_exit 0 shoal 1 service create --name app --secret key --config page --stop-grace-period 100ms \
    --update-monitor 100ms --rollback-monitor 100ms --update-failure-action rollback \
    --health-cmd 'test -e /tmp/good' --health-interval 200ms --health-retries 1000 web:1 \
    sh -c 'key=$(cat /run/secrets/key); [ $key != bad ] || exit 1; echo $key $(cat /page); : >/tmp/good; exec sleep 300'

say "-- the service gets new versions at the same paths"
expect_exit 0 shoal 1 secret update key <<<two
expect_exit 0 shoal 1 config update page <<<blue
within 30 has_logged 'two blue' || fail "$(shoal 1 service logs app)"
within 30 names_are secret key || fail "the old secret stays"
within 30 names_are config page || fail "the old config stays"
expect_error 'removed or replaced' shoal 1 service rollback app
expect_error 'larger than 0' shoal 1 secret update key /dev/null
expect_error 'not found' shoal 1 secret update other <<<two

say "-- a version that breaks the service is rolled back"
expect_error 'app: the change was rolled back' shoal 1 secret update key <<<bad
expect_running 1 app 1
names_are secret 'key key.v2' || fail "$(shoal 1 secret ls)"
expect_exit 0 shoal 1 secret update key <<<three
within 30 has_logged 'three blue' || fail "$(shoal 1 service logs app)"
within 30 names_are secret key || fail "old secrets stay"

say "-- what is removed during an update is hidden, and returns with the rollback"
expect_exit 0 shoal 1 network create back
expect_exit 0 shoal 1 service update --network-add back app
expect_exit 0 shoal 1 service update --detach --update-monitor 1h --config-rm page --network-rm back app
expect_exit 0 shoal 1 config rm page
expect_within 30 shoal 1 network rm back
expect_exit 0 names_are config ''
expect_exit 0 curl -sf -X POST --unix-socket "$WORK/1/run/shoal.sock" http://shoal/networks/prune
expect_exit 0 shoal 1 service rollback app
expect_prints blue shoal 1 exec app.1 cat /page
expect_exit 0 names_are config page
expect_error 'in use by service app' shoal 1 network rm back
