#!/usr/bin/env bash
# The build cache takes at most a tenth of its disk, and gives that up when the disk is nearly full.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_image.sh

need jq docker
build() { d build -t "$1" --network none - <<<"FROM base:1"$'\n'"RUN busybox head -c ${2}000000 /dev/zero >/$1"; } # NAME MB
cached() { api 1 GET '/system/df?type=build-cache' | jq -r '.BuildCache | map(.Description | split("/")[-1]) | sort | join(" ")'; }
expect_cached() { expect_match_within 30 "^$1\$" cached; }

mkdir -p "$WORK/1/state"
mount -t tmpfs -o size=100m tmpfs "$WORK/1/state" || fail "cannot mount a tmpfs"
cluster_up 1
expect_store 1
shell_tar | d import - base:1 >/dev/null

say "-- the step that was used longest ago goes"
for name in a b a c; do expect_exit 0 build $name 4; done
expect_cached 'a c'

say "-- a step that cannot fit pushes out no other"
expect_exit 0 build large 11
expect_cached 'a c'

say "-- a nearly full disk empties the cache, and the images keep their layers"
fallocate -l $(($(df --output=avail -k "$WORK/1/state" | tail -n 1) - 7000))KiB "$WORK/1/state/filler"
expect_within 60 grep -q 'removed the build cache' "$WORK/1/log"
expect_prints '' cached
for name in a b; do expect_prints 4000000 d run --rm --network none $name stat -c %s /$name; done
say "ok"
