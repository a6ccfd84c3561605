#!/usr/bin/env bash
# Autolock: after a restart a manager runs its containers and waits for the unlock key; what is on its
# disk does not open without the key.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
refuses() { # PATTERN COMMAND..
    local pattern=$1 answer
    shift
    if answer=$("$@" 2>&1); then fail "$* is not refused"; fi
    grep -q -- "$pattern" <<<"$answer" || fail "$*: $answer"
}
unlock() { say "$2" | shoal "$1" unlock; } # HOST KEY
locked() { [ "$(shoal "$1" info | jq -r .Swarm.LocalNodeState)" = locked ]; }
restart() {
    daemon_kill "$1"
    daemon_start "$1"
}

cluster_up 4
cluster_join 3
make_small_image
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null
shoal 1 service create -d --name web --mode global web:1 sh -c "$(web_server web)" >/dev/null
within 30 running 1 web 4 || fail "the service does not run"
refuses 'autolock is off' shoal 1 unlock-key
refuses 'autolock is not turned on' shoal 1 unlock-key --rotate

say "-- turned on: managers are locked, workers are not"
shoal 1 update --autolock | grep -q SWMKEY-1- || fail "the key is not shown"
first=$(shoal 2 unlock-key -q)
before=$(containers 2)
for i in 1 2 3; do within 30 test ! -e "$WORK/$i/state/member/data-key" || fail "host $i has its data key on disk"; done
restart 2
restart 4
within 30 locked 2 || fail "host 2 is not locked"
within 30 node_is 1 4 ready || fail "the worker is locked"
[ "$(containers 2)" = "$before" ] || fail "containers of the locked node were touched"
refuses 'needs to be unlocked' shoal 2 node ls
refuses 'invalid key' unlock 2 SWMKEY-1-AQIDBAUGBwgJCgsMDQ4PEBESExQVFhcYGRobHB0eHyA

say "-- a new key: managers follow it"
unlock 2 "$first" || fail "the key does not unlock host 2"
within 20 node_is 1 2 ready || fail "host 2 does not come back"
! shoal 1 unlock-key --rotate >/dev/full || fail "a key that cannot be shown is a success"
expect_prints "$first" shoal 1 unlock-key -q
second=$(shoal 1 unlock-key --rotate -q)
[ "$second" != "$first" ] || fail "the key is the old one"
followed() { [ "$(grep -c 'needs the unlock key' "$WORK/$1/log")" = 2 ]; } # the first key, the second
within 30 followed 2 || fail "host 2 does not follow the new key"
restart 2
refuses 'invalid key' unlock 2 "$first"
unlock 2 "$second" || fail "the new key does not unlock host 2"
within 20 node_is 1 2 ready || fail "host 2 does not come back with the new key"
[ "$(containers 2)" = "$before" ] || fail "containers were touched"

say "-- turned off"
shoal 1 update --autolock=false || fail "autolock cannot be turned off"
for i in 1 2 3; do within 30 test -e "$WORK/$i/state/member/data-key" || fail "host $i is still locked"; done
restart 1
within 20 node_is 2 1 ready || fail "host 1 does not start without a key"

say "-- a recovery turns it on if its request says so, and never off"
for i in 2 3; do daemon_kill "$i"; done
recover() { expect_exit 0 api 1 POST /swarm/init "{\"ForceNewCluster\": true, $1}"; expect_errors 200; }
recover '"AutoLockManagers": true, "Spec": {"Orchestration": {"TaskHistoryRetentionLimit": 9}}'
[ ! -e "$WORK/1/state/member/data-key" ] || fail "the recovered manager has its data key on disk"
third=$(shoal 1 unlock-key -q)
[ "$third" != "$second" ] || fail "the key is one that users have discarded"
recover '"Spec": {"Labels": {"a": "b"}}'
expect_exit 0 api 1 GET /swarm
expect_json '.Spec | .Orchestration.TaskHistoryRetentionLimit == 9 and .Labels.a == "b"'
restart 1
within 30 locked 1 || fail "the recovered manager is not locked"
unlock 1 "$third" || fail "the key does not unlock the recovered manager"
