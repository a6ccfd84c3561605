#!/usr/bin/env bash
# A plain layer is stored only as its files, and all who ask for it still get the bytes that arrived.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_image.sh

need jq openssl python3
MB=1000000
kilobytes() { du -skc "$@" | tail -n 1 | cut -f 1; }
expect_once() { # HOST
    local store=$WORK/$1/state/runtime
    [ $((10 * $(kilobytes "$store/blobs"))) -lt "$(kilobytes "$store/layers")" ] || fail "stored twice: $(du -ak "$store/blobs")"
}
member() { echo "blobs/$(digest_of "$1" | tr : /)"; } # LAYER
expect_saved() {                                      # HOST NAME LAYER
    expect_exit 0 docker_on "$1" save -o "$WORK/saved.tar" "$2"
    tar -xOf "$WORK/saved.tar" "$(member "$3")" | cmp - "$LAYOUT/$(member "$3")" || fail "$2 is saved with other bytes"
}
served() { host 1 curl -sSf "http://127.0.0.1:5000/v2/app/blobs/$(digest_of "$layer")" -o "$WORK/served" "$@"; }

# shellcheck disable=SC2034 # lib_cluster.sh uses it
DAEMON_OPTIONS=(--registries "$WORK/registries.json")
echo "{\"serve\": {}, \"insecure-registries\": [\"$(address 100):5000\"]}" >"$WORK/registries.json"
cluster_up 2
cluster_join 1
start_registry
base=$(shell_layer) layer=$(random_layer large $((3 * MB)))
image=$(add_image "$ARCH" "$base" "$layer")

say "-- load, save, push, and the built-in registry"
load_image 1 app:1 "$image"
expect_once 1
expect_saved 1 app:1 "$layer"
d tag app:1 "$REGISTRY/moved307:1" # verifies the bytes, which a redirect asks for twice
expect_exit 0 d push "$REGISTRY/moved307:1"
expect_exit 0 served
expect_exit 0 cmp "$WORK/served" "$LAYOUT/$(member "$layer")"
expect_exit 0 served -r "$MB-$((2 * MB - 1))"
expect_exit 0 cmp -i "0:$MB" -n "$MB" "$WORK/served" "$LAYOUT/$(member "$layer")"

say "-- a damaged file is an error for all, until the image is loaded again"
printf wrong | dd of="$(unpacks 1 large)" seek=9 conv=notrunc status=none
expect_error . d save -o "$WORK/saved.tar" app:1
expect_exit 0 grep 'unpacked files .* damaged' "$WORK/1/log"
expect_error 'transfer closed' served
expect_error 'transfer closed' served -r 0-9999
expect_error corrupt docker_on 2 pull "localhost:1/app@$(digest_of "$image")"
expect_error 'unpacked files .* damaged' d push "$REGISTRY/moved307:1"
rm "$(unpacks 1 large)"
expect_error 'transfer closed' served
load_image 1 app:1 "$image"
expect_saved 1 app:1 "$layer"

say "-- a peer, an import and a build"
expect_exit 0 docker_on 2 pull "localhost:1/app@$(digest_of "$image")"
imported=$(random_layer imported "$MB")
expect_exit 0 docker_on 2 import "$LAYOUT/$(member "$imported")" imported
mkdir "$WORK/context"
head -c "$MB" /dev/urandom >"$WORK/context/built"
printf 'FROM imported\nCOPY built /\n' >"$WORK/context/Dockerfile"
expect_exit 0 docker_on 2 build -t built "$WORK/context"
expect_exit 0 docker_on 2 builder prune -af
expect_once 2
expect_saved 2 built "$imported"
expect_exit 0 d load -i "$WORK/saved.tar"

say "-- the same layer on another base outlives the first image"
set_tag other "$(add_image "$ARCH" "$layer")"
expect_exit 0 docker_on 2 pull "$REGISTRY/app:other"
expect_exit 0 docker_on 2 rmi "localhost:1/app@$(digest_of "$image")"
expect_saved 2 "$REGISTRY/app:other" "$layer"
expect_exit 0 docker_on 2 image prune -af
expect_prints '' find "$WORK/2/state/runtime/"{blobs/outlines,layers/chain} -mindepth 1

say "-- a pulled image shares its layer with a loaded one"
expect_exit 0 docker_on 2 pull "$REGISTRY/app:other"
expect_exit 0 docker_on 2 load -i "$WORK/saved.tar"
expect_once 2

say "-- contents that the unpacked files do not have: replaced, sparse, and of a whiteout"
mkdir "$WORK/odd"
odd=$(
    cd "$WORK/odd"
    for name in twice pipe .wh.gone sparse "$(printf 'long\377%0150d' 0)"; do head -c 100001 /dev/urandom >"$name"; done
    truncate -s "$MB" sparse && echo end >>sparse
    tar -cSf ../odd.tar .
    head -c 100001 /dev/urandom >twice && ln twice linked && rm pipe && mkfifo pipe
    tar -rf ../odd.tar twice linked pipe
    cat ../odd.tar - <<<"after the end" | add_blob "$OCI.layer.v1.tar"
)
load_image 1 odd:1 "$(add_image "$ARCH" "$odd")"
expect_saved 1 odd:1 "$odd"

say "-- a damaged layer is fetched again for another image that has it"
shared=$(random_layer shared "$MB")
load_image 1 first:1 "$(add_image "$ARCH" "$shared")"
set_tag second "$(add_image "$ARCH" "$base" "$shared")"
rm "$(unpacks 1 shared)"
expect_error 'damaged on this node' d pull "$REGISTRY/app:second"
expect_exit 0 d pull "$REGISTRY/app:second"
expect_saved 1 "$REGISTRY/app:second" "$shared"

say "-- an image whose layer cannot be saved does not count as loaded"
rm "$WORK/1/state/runtime/blobs/outlines/$(digest_of "$shared" | cut -d : -f 2)"
expect_error 'remove the images' shoal 1 image send --input "$WORK/saved.tar"
say "ok"
