#!/usr/bin/env bash
# Unused images are removed by age, by size and when space is low; never one in use, never the only copy.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq docker-registry
REGISTRY=$(address 100):5000
jq -n --arg r "$REGISTRY" '{"insecure-registries": [$r]}' >"$WORK/registries.json"
# shellcheck disable=SC2034 # lib_cluster.sh uses it
DAEMON_OPTIONS=(--registries "$WORK/registries.json" --image-min-age 1s --log-level debug)
mkdir -p "$WORK/3/state" "$WORK/root/bin"
mount -t tmpfs -o size=100m tmpfs "$WORK/3/state" || fail "cannot mount a tmpfs"
cluster_up 3
cluster_join 1
printf 'version: 0.1\nstorage:\n  filesystem:\n    rootdirectory: %s\nhttp:\n  addr: %s\n' \
    "$WORK/registry" "$REGISTRY" >"$WORK/registry.yml"
host client docker-registry serve "$WORK/registry.yml" </dev/null >"$WORK/registry.out" 2>&1 &
within 30 host client curl -s "http://$REGISTRY/v2/" || fail "the registry does not start"

declare -A ID
cp "$(command -v busybox)" "$WORK/root/bin/sleep"
load() { # NAME: on host 1
    echo "$1" >"$WORK/root/name"
    tar -C "$WORK/root" -cf "$WORK/image.tar" .
    shoal 1 image import "$WORK/image.tar" "$REGISTRY/$1" >/dev/null
    ID[$1]=$(shoal 1 image inspect "$REGISTRY/$1" | jq -r .Id)
}
publish() { # NAME: only the registry has it
    load "$1"
    curl -sf --unix-socket "$WORK/1/run/shoal.sock" -X POST "http://shoal/images/$REGISTRY/$1/push?tag=latest" >/dev/null
    shoal 1 image rm "${ID[$1]}" >/dev/null
}
pull() { expect_exit 0 shoal "$1" image pull "$REGISTRY/$2"; }
has() { shoal "$1" image inspect "${ID[$2]}" >/dev/null 2>&1; } # HOST NAME
lacks() { shoal "$1" image inspect "${ID[$2]}" 2>&1 | grep -qi 'no such image'; }
expect_removed() { within 60 lacks "$@" || fail "host $1 keeps the image $2"; }
is_idle() { prints_no . shoal "$1" ps -aq; }

load loaded
load orphan
for name in pulled shared used marker{1,2,3}; do publish "$name"; done
pull 1 shared
for name in loaded orphan shared; do
    shoal 1 service create -d --name "$name" --mode global --constraint node.role==worker \
        --stop-grace-period 0s "$REGISTRY/$name" sleep 1000 >/dev/null
    expect_running 1 "$name" 2
done
shoal 1 service rm loaded orphan shared >/dev/null
for i in 2 3; do
    within 60 is_idle "$i" || fail "containers stay on host $i"
    within 60 grep -q "${ID[shared]} came from a registry" "$WORK/$i/log" || fail "host $i does not record the origin"
done
for i in 1 2 3; do pull "$i" pulled; done
for i in 2 3; do # a later pass, so the origin is saved too
    within 60 grep -q "${ID[pulled]}" "$WORK/$i/state/image-uses" || fail "host $i does not save its records"
done
shoal 1 image rm "${ID[orphan]}" "${ID[shared]}" >/dev/null
pull 1 used
expect_exit 0 shoal 1 container run "$REGISTRY/used" sleep 0
has 2 loaded || fail "an image was removed within the limits"

say "-- A disk without any space"
cat /dev/zero >"$WORK/3/state/filler" 2>/dev/null || true
within 60 grep -q 'removed unused image' "$WORK/3/log" || fail "no image is removed"
rm "$WORK/3/state/filler"

say "-- By age and by size"
daemon_restart 1 TERM --image-max-age 1s
daemon_restart 2 TERM --image-max-age 1s
daemon_restart 3 TERM --image-max-age never --image-max-size 1m
expect_removed 1 pulled
for i in 2 3; do
    expect_removed "$i" loaded
    expect_removed "$i" shared
done
one_is_removed() { lacks 2 orphan || lacks 3 orphan; }
within 60 one_is_removed || fail "both copies stay"

say "-- What stays after a newer image was removed"
for i in 1 2 3; do pull "$i" "marker$i"; done
for i in 1 2 3; do expect_removed "$i" "marker$i"; done
has 1 loaded || fail "a loaded image was removed"
has 1 used || fail "the image of a stopped container was removed"
has 2 orphan || has 3 orphan || fail "the last copy was removed"
echo "ok"
