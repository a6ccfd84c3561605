#!/usr/bin/env bash
# Jobs run on their schedule and not before, in their time zone, and never twice at once.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
[ -e /usr/share/zoneinfo/Asia/Kathmandu ] || skip "tzdata is not installed"

has_ticked_twice() { [ "$(shoal 1 service logs often | grep -c tick)" -ge 2 ]; }

cluster_up 1
make_small_image
cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_error 'the hour must be 0 to 23' shoal 1 service create --schedule '0 24 * * *' web:1
expect_error 'no date matches' shoal 1 service create --schedule '0 0 30 2 *' web:1
expect_error 'needs the mode' shoal 1 service create --schedule @daily --mode global web:1
expect_error 'unknown setting' shoal 1 service create --label shoal.schedule.zone=UTC web:1

# A service's label that is mistyped or misplaced is refused. Another label without effect is accepted with one warning.
warns() { # PATTERN ARGUMENT..
    expect_exit 0 shoal 1 "${@:2}"
    [ "$(grep -c "warning: .*$1" <<<"$ERR")" = 1 ] || unexpected "did not warn once: $1"
}
expect_error 'shoal.shedule .* nearest is shoal.schedule$' shoal 1 service create -d --name typo -l shoal.shedule=@daily web:1
warns 'shoal.my-own-note has no effect' service create -d --replicas 0 --name typo -l shoal.my-own-note=1 web:1
expect_error 'shoal.schedule has no effect here' shoal 1 service update -d --container-label-add shoal.schedule=@daily typo
printf 'services:\n  job: {image: "web:1", labels: {shoal.schedule: "@daily"}, deploy: {replicas: 0}}\n' >"$WORK/typo.yaml"
expect_error 'typos_job: label shoal.schedule .* inside `deploy`' shoal 1 stack deploy -c "$WORK/typo.yaml" typos
warns 'shoal.rebalance has no effect here' node update --label-add shoal.rebalance=false self
warns 'shoal.volume.cache has no effect here' volume create --label shoal.volume.cache=true typo
warns 'shoal.allow has no effect here' network create --label shoal.a=1 --label shoal.allow=web typo
printf 'services:\n  a: {image: "web:1", deploy: {replicas: 0}}\nnetworks:\n  default: {labels: {shoal.allow: a}}\n' >"$WORK/net.yaml"
warns 'nets_default: label shoal.allow has no effect here' stack deploy -c "$WORK/net.yaml" nets
warns 'shoal.privileged has no effect here' container create --label shoal.privileged=true web:1
api 1 POST /containers/create '{"Image":"web:1","Cmd":["true"],"Labels":{"shoal.alow":"web"}}' |
    holds '.Warnings | any(test("shoal.alow has no effect"))' || fail "the API does not warn of a container's label"
warns 'shoal.allow has no effect here' config create --label shoal.allow=web typo "$WORK/typo.yaml"
# The warnings of one answer are limited: these five services have 160.
jq -n '{image: "web:1", deploy: {replicas: 0, labels: [range(32) | "shoal.x\(.)=1"]}} as $s |
    {services: {a: $s, b: $s, c: $s, d: $s, e: $s}}' >"$WORK/many.yaml"
expect_exit 0 shoal 1 stack deploy -c "$WORK/many.yaml" many
[ "$(grep -c 'has no effect.*also for many_b and 2 more' <<<"$ERR")" = 32 ] || unexpected "did not warn 32 times of 4 services"
expect_exit 0 shoal 1 service rm typo nets_a many_{a..e}

for zone in Mars/Olympus Europe ../zoneinfo/UTC; do
    expect_error 'must be a time zone' shoal 1 service create --schedule @daily --schedule-timezone $zone web:1
done

expect_exit 0 shoal 1 service create --name often --schedule '@every 2s' web:1 echo tick
expect_exit 0 shoal 1 service create --name slow --schedule '@every 1s' web:1 sleep 300
expect_exit 0 shoal 1 service create --name rare --schedule '0 3 29 2 *' --schedule-timezone Asia/Kathmandu web:1 echo
expect_match 'next scheduled run: ....-02-28T21:15:00Z'
expect_exit 0 shoal 1 service create --name inline --schedule 'CRON_TZ=Asia/Kathmandu 0 3 29 2 ?' web:1 echo
expect_why inline '02-29 03:00:00 Asia/Kathmandu'
expect_exit 0 shoal 1 service rm inline
expect_exit 0 shoal 1 service update --env-add A=b rare
expect_why rare '02-29 03:00:00 Asia/Kathmandu'
within 60 has_ticked_twice || fail "$(shoal 1 service why often)"
expect_why often 'completed after'
expect_why slow 'later runs skipped'
[ "$(shoal 1 service ps slow --format json | wc -l)" = 1 ] || fail "runs overlap"

expect_exit 0 shoal 1 service ps rare --format json
expect_output ''
expect_exit 0 shoal 1 service update --force rare
expect_why rare 'completed after'
shoal 1 service why often
