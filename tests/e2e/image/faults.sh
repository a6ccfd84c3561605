#!/usr/bin/env bash
# Registries that are slow, busy or down, tokens that expire, tags that move or are deleted; a proxy.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_image.sh

need jq docker openssl python3
expect_everywhere() { expect_tasks_print app "$2" "$1" cat /version; } # TEXT COUNT
set_availability() { expect_exit 0 d node update --availability "$2" "h$1"; }

# shellcheck disable=SC2034 # lib_cluster.sh uses it
DAEMON_OPTIONS=(--registries "$WORK/registries.json")
cluster_up 3
expect_store 1
start_registry
shell=$(shell_layer)
version() { add_image "$ARCH" "$shell" "$(file_layer version <<<"$1")"; }

say "-- a proxy"
set_tag proxied "$(version proxied)"
cp "$WORK/registries.json" "$WORK/direct.json"
jq -n --arg p "http://$REGISTRY" '{"insecure-registries": ["far.invalid"], proxies: {"http-proxy": $p, "https-proxy": $p}}' >"$WORK/registries.json"
expect_exit 0 d pull far.invalid/app:proxied
mv "$WORK/direct.json" "$WORK/registries.json"

set_tag slow "$(add_image "$ARCH" "$(random_layer a 20000)")"
d pull "$REGISTRY/slow:slow" >"$WORK/slow" 2>&1 &
slow=$!

say "-- a token that expires during a pull is renewed; one that the user gave is reported"
set_tag 1 "$(version tokens)"
expect_exit 0 d pull "$REGISTRY/tokens:1"
[ "$(grep -c 'GET /token' "$WORK/requests")" -ge 2 ] || fail "no token expired"
expect_error "registry $REGISTRY: .*docker login" curl -s --fail-with-body --unix-socket "$WORK/1/run/shoal.sock" \
    -H "X-Registry-Auth: $(printf '{"registrytoken":"0"}' | base64)" "http://shoal/distribution/$REGISTRY/closed:1/json"

say "-- a short rate limit with a date is waited for"
expect_exit 0 d pull "$REGISTRY/busy:1"

say "-- a tag moves before all nodes have the update"
cluster_join 1
set_availability 2 drain
set_availability 3 drain
set_tag live "$(version one)"
expect_exit 0 shoal 1 service create --name app --mode global --stop-grace-period 0s --update-monitor 1ms "$REGISTRY/app:live" sleep 1d
set_tag live "$(version two)"
expect_exit 0 shoal 1 service update --image "$REGISTRY/app:live" app
expect_exit 0 d pull "$REGISTRY/app:live"
set_tag live "$(version three)"
set_availability 2 active
expect_everywhere two 2
expect_exit 0 api 1 GET "/distribution/$REGISTRY/app:live/json" # what the stock client pins
expect_json ".Descriptor.digest == \"$(cat "$LAYOUT/tags/live")\""
expect_exit 0 d pull "$REGISTRY/app:live"
expect_match "Digest: $(cat "$LAYOUT/tags/live")"

say "-- a deleted tag"
rm "$LAYOUT/tags/live"
expect_exit 0 d service update -q --force app
expect_everywhere two 2
expect_error "no node of the cluster has it, and .*$REGISTRY/other:live" d pull "$REGISTRY/other:live"

set_tag only "$(version only)" # no node pulls this tag, only its digest
expect_exit 0 shoal 1 service create --name kept --stop-grace-period 0s --update-monitor 1ms "$REGISTRY/app:only" sleep 1d

say "-- a cache that is slow to begin"
wait "$slow" || fail "$(cat "$WORK/slow")"

say "-- the registry is down: known digests keep working"
kill "$REGISTRY_PID"
wait "$REGISTRY_PID" || true
set_availability 3 active
expect_everywhere two 3
expect_error "no node of the cluster has it, and .*registry $REGISTRY" d pull "$REGISTRY/app:new"

say "-- a worker's image does not replace a service's digest from the registry"
tar -C "$WORK" -c registries.json | docker_on 2 import - "$REGISTRY/app:only" >/dev/null
expect_exit 0 d service update -d --image "$REGISTRY/app:only" kept
expect_match 'keeps the image that it has: .*node h2 has the image'
expect_exit 0 d service inspect --format '{{.Spec.TaskTemplate.ContainerSpec.Image}}' kept
expect_match "@$(cat "$LAYOUT/tags/only")\$"
say "ok"
