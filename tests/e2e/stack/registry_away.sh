#!/usr/bin/env bash
# While a registry is away, a deploy of a pulled image applies its other changes and fails. A loaded image, and a
# `pull_policy` that spares the registry, need none. A malformed reference is refused at once.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_image.sh

need jq python3
# shellcheck disable=SC2034 # lib_cluster.sh uses it
DAEMON_OPTIONS=(--registries "$WORK/registries.json")
cluster_up 1
cluster_join 1
expect_store 1
start_registry
shell=$(shell_layer)
image() { add_image "$ARCH" "$shell" "$(echo "$1" | file_layer version)"; }
deploy() { # IMAGE WORD [POLICY]
    shoal 1 stack deploy -c - app <<END
services:
  web: {image: "$1", environment: {WORD: $2}, pull_policy: "${3:-}", command: [/bin/sleep, 1d], stop_signal: KILL,
        volumes: [/data], deploy: {update_config: {monitor: 100ms}}}
END
}
expect_running() { expect_prints "$1"$'\n'"$2" shoal 1 exec app_web.1 /bin/sh -c "/bin/cat /version; echo \$WORD"; }

say "-- the policy decides whether a push arrives"
set_tag latest "$(image 1)"
expect_error 'no node has the image .*pull_policy' deploy "$REGISTRY/web" a never
expect_error 'pull_policy: must be' deploy "$REGISTRY/web" a sometimes
expect_error 'web@.*digest' deploy "$REGISTRY/web@" a
expect_exit 0 deploy "$REGISTRY/web" a missing
set_tag latest "$(image 2)"
expect_success '^no changes' deploy "$REGISTRY/web" a missing
expect_exit 0 deploy "$REGISTRY/web" a daily
expect_running 2 a

say "-- a deploy without a login uses the one that the service has"
jq -n --arg r "$REGISTRY" '{auths: {($r): {auth: ("ann:word" | @base64)}}}' >"$WORK/config.json"
deploy_private() { # OPTION..
    DOCKER_CONFIG=$WORK shoal 1 stack deploy "$@" -c - private <<<"services: {a: {image: '$REGISTRY/followed:p', deploy: {replicas: 0}}}"
}
set_tag p "$(image 1)"
expect_exit 0 deploy_private --with-registry-auth
expect_prints 'no changes' deploy_private
set_tag p "$(image 2)"
expect_exit 0 deploy_private
expect_success "@$(cat "$LAYOUT/tags/p")" shoal 1 service inspect private_a

say "-- the registry no longer has the tag"
mv "$LAYOUT/tags/latest" "$WORK/tag"
expect_error 'cannot check whether' deploy "$REGISTRY/web" a

say "-- the registry is away"
kill "$REGISTRY_PID"
wait "$REGISTRY_PID" || true
expect_error "cannot check whether $REGISTRY/web.* has changed.*pull_policy: missing" deploy "$REGISTRY/web" a
expect_error 'cannot check whether' deploy "$REGISTRY/web" b
expect_running 2 b
expect_error 'cannot check whether' shoal 1 service update --image "$REGISTRY/web" --env-add WORD=c app_web
expect_running 2 c
expect_exit 0 shoal 1 service update --env-add WORD=d app_web
for policy in missing never; do expect_absent 'cannot check' deploy "$REGISTRY/web" $policy $policy; done
expect_running 2 never

say "-- a loaded image needs no registry"
load_image 1 "$REGISTRY/web:latest" "$(image 3)"
for word in e f; do expect_exit 0 deploy "$REGISTRY/web" $word; done
expect_running 3 f

say "-- a network keeps its settings, and the deploy says so with its status"
deploy_network() { shoal 1 stack deploy -c - nets <<<"{services: {a: {image: '$REGISTRY/web', deploy: {replicas: 0}}}, networks: {default: {$1}}}"; }
expect_exit 0 deploy_network ''
expect_error 'keeps its setting Attachable' deploy_network 'attachable: true'
expect_success 'keeps its setting Labels' deploy_network 'labels: {a: b}'

say "-- a deploy names each thing that it could not do"
expect_error 'cannot check whether' shoal 1 stack deploy -c - private \
    <<<"{services: {a: {image: '$REGISTRY/followed:p', deploy: {replicas: 0}}}, networks: {default: {attachable: true}}}"
expect_match 'a setting of the file is not applied'
say "a deploy succeeds only if it knows that its images are current"
