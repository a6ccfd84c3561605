#!/usr/bin/env bash
# A tag that moves under load is followed without a lost request, and a bad image is rolled back once.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_image.sh

need jq python3 openssl
# shellcheck disable=SC2034 # the library reads it
DAEMON_OPTIONS=(--registries "$WORK/registries.json")
cluster_up 3
start_registry
cluster_join
export DOCKER_CONFIG=$WORK
jq -n --arg r "$REGISTRY" '{auths: {($r): {auth: ("ann:word" | @base64)}}}' >"$WORK/config.json"
BASE=$(shell_layer)
push() { set_tag "$1" "$(add_image "$ARCH" "$BASE" "$(file_layer index.html <<<"$2")")"; } # TAG TEXT
# shellcheck disable=SC2016 # the task's shell expands it
SERVE='[ $(cat index.html) != bad ] && exec httpd -f'
has_history() { [ "$(shoal 1 "$1" history "$2" --format json | jq -r 'select(.AUTHOR == "follow") | .OUTCOME' | paste -sd,)" = "$3" ]; }
expect_history() { within 90 has_history "$@" || fail "not '$3': $(shoal 1 "$1" history "$2")"; } # KIND NAME OUTCOMES
checks() { grep -c "HEAD /v2/followed/manifests/$1 .* ${2:-200} " "$WORK/requests"; }            # TAG [STATUS]
has_checked() { [ "$(checks latest)" -ge "$1" ]; }

say "-- a service, under load"
push latest one
expect_exit 0 shoal 1 service create --name web --replicas 2 --publish 8080:80 --follow 1s --with-registry-auth \
    --update-order start-first --update-monitor 1s --rollback-order start-first --rollback-monitor 100ms \
    --stop-grace-period 1s "$REGISTRY/followed" sh -c "$SERVE"
expect_match_within 30 one ask 3
load_start web ask_cheaply 3
push latest two
expect_history service web 'done'
expect_prints two ask 3
push latest bad
expect_history service web 'done,rolled_back'
expect_why web 'is not tried again'
expect_within 30 finds 1 tag_not_followed
read -r good bad < <(load_stop web)
[[ $good -gt 0 && $bad = 0 ]] || fail "$bad requests were lost, and $good answered"
say "$good requests, none lost"

say "-- the next leader does not try it either"
first=$(leader 1)
daemon_stop "$first"
expect_within 60 has_checked $(($(checks latest) + 3))
daemon_start "$first"
push latest three
expect_history service web 'done,rolled_back,done'
expect_prints 1 grep -c 'GET /v2/followed/manifests/latest' "$WORK/requests"
expect_exit 0 shoal 1 service rm web

say "-- a stack, by its webhook"
push stable one
cat >"$WORK/compose.yml" <<END
x-app: &app { image: "$REGISTRY/followed:stable", volumes: ["$WORK/runs:/runs"], stop_grace_period: 0s, x-shoal: { follow: 24h } }
services:
  web:
    <<: *app
    command: [sh, -c, 'echo web \$\$(cat index.html) >>/runs; exec sleep 1d']
    depends_on: { migrate: { condition: service_completed_successfully } }
    deploy: { update_config: { monitor: 100ms } }
  migrate:
    <<: *app
    command: [sh, -c, 'echo migrate \$\$(cat index.html) >>/runs']
    deploy: { mode: replicated-job }
END
touch "$WORK/runs"
expect_exit 0 shoal 1 stack deploy --with-registry-auth -c "$WORK/compose.yml" shop
expect_within 30 checks stable
TOKEN=$(shoal 1 access grant hook --role refresh --service shop_web --token)
hook() { SHOAL_ACCESS_TOKEN=$TOKEN shoal 2 "$@"; }
expect_error 'outside grant hook' hook service refresh shop_migrate
expect_error 'this client has the role refresh' hook service inspect shop_web
push stable two
expect_exit 0 hook service refresh shop_web
expect_history stack shop 'done'
expect_match_within 30 '^migrate one web one migrate two web two$' xargs -a "$WORK/runs"
expect_success 'no changes' shoal 1 stack deploy --with-registry-auth -c "$WORK/compose.yml" shop
touch "$LAYOUT/limit"
expect_exit 0 shoal 1 service refresh shop_migrate
expect_why shop_web 'too many requests'
expect_prints 1 checks stable 429
say "tags are followed"
