#!/usr/bin/env bash
# ./dev bench images [ROUNDS]: load, pull and fetch from a peer, beside hashing and unpacking the same layers with openssl and
# tar. Prints medians of the rounds (5).
#   IMAGE=ARCHIVE    an absolute path to what `docker save` wrote; by default make_image.sh makes one
#   PREPARED=FOLDER  keeps that image's layers and registry for further runs
set -eu
cd "$(dirname "$0")"
. ../../e2e/lib_cluster.sh

need jq openssl gzip docker-registry skopeo
ROUNDS=${1:-5} PREPARED=${PREPARED:-$WORK/prepared} REGISTRY=$(address 100):5000
ARCHIVE=${IMAGE:-$PREPARED/image.tar} PUSHED=$REGISTRY/bench:1

start_registry() {
    printf 'version: 0.1\nstorage:\n  filesystem:\n    rootdirectory: %s\nhttp:\n  addr: %s\n' \
        "$PREPARED/registry" "$REGISTRY" >"$WORK/registry.yml"
    host client docker-registry serve "$WORK/registry.yml" </dev/null >"$WORK/registry.out" 2>&1 &
    within 30 host client curl -s "http://$REGISTRY/v2/" || fail "the registry does not start"
}
prepare() { # the layers as PREPARED/plain/N and PREPARED/gzip/N, and in the registry
    local digest n=0
    [ -n "${IMAGE:-}" ] || ./make_image.sh "$ARCHIVE"
    host client skopeo --insecure-policy copy -q --dest-tls-verify=false "docker-archive:$ARCHIVE" "docker://$PUSHED"
    for digest in $(host client skopeo inspect --raw --tls-verify=false "docker://$PUSHED" | jq -r '.layers[].digest'); do
        n=$((n + 1))
        host client curl -sfo "$PREPARED/gzip/$n" "http://$REGISTRY/v2/bench/blobs/$digest"
        gzip -dc "$PREPARED/gzip/$n" >"$PREPARED/plain/$n"
    done
    : >"$PREPARED/done"
}

measure() { # NAME COMMAND..: adds a line to the times of that name
    local start
    sync -f "$WORK"
    start=$(milliseconds)
    expect_exit 0 "${@:2}"
    echo $(($(milliseconds) - start)) >>"$WORK/times/$1"
}
hash_layers() { openssl dgst -sha256 "$PREPARED"/plain/*; }
unpack_layers() { # plain|gzip
    local layer
    for layer in "$PREPARED/$1"/*; do
        mkdir -p "$WORK/unpacked/${layer##*/}"
        tar -C "$WORK/unpacked/${layer##*/}" --numeric-owner -xf "$layer" || return
    done
    sync -f "$WORK"
}
# A blob is kept for a second after any use, so an image is removed until the store is empty.
remove_images() { # HOST
    shoal "$1" image ls -q | sort -u | xargs -r "$SHOAL" --socket "$WORK/$1/run/shoal.sock" image rm --force
    api "$1" POST /images/prune
    prints_no . find "$WORK/$1/state/runtime/"{blobs,layers/chain} ! -type d
}
fetch_and_remove() { # NAME: what host 1 has
    local digest i
    digest=$(curl -sf --unix-socket "$WORK/1/run/shoal.sock" 'http://shoal/images/json?manifests=1' | jq -r '.[0].Manifests[0].ID')
    measure "$1" shoal 2 image pull "localhost:1/bench@$digest" # no registry is there
    for i in 1 2; do expect_within 60 remove_images "$i"; done
}
round() {
    local form
    measure hash hash_layers
    for form in plain gzip; do
        measure "unpack-$form" unpack_layers "$form"
        UNPACKED_KB=$(du -sk "$WORK/unpacked" | cut -f 1)
        rm -r "$WORK/unpacked"
    done
    measure load shoal 1 image load -i "$ARCHIVE"
    STORED_KB=$(du -sk "$WORK/1/state/runtime" | cut -f 1)
    fetch_and_remove fetch-plain
    measure pull shoal 1 image pull "$PUSHED"
    fetch_and_remove fetch-gzip
}

median() { sort -n "$WORK/times/$1" | awk '{ t[NR] = $1 } END { print t[int((NR + 1) / 2)] }'; }
row() { # TITLE NAME [FLOOR]
    sort -n "$WORK/times/$2" | awk -v title="$1" -v m="$(median "$2")" -v hash="$(median hash)" -v floor="${3:+$(median "${3:-}")}" '
        { t[NR] = $1 / 1000 }
        END {
            printf "%-32s %6.2f s (%.2f to %.2f)", title, m / 1000, t[1], t[NR]
            print floor == "" ? "" : sprintf("   %.2f times the slower of hashing and unpacking", m / (hash > floor ? hash : floor))
        }'
}
megabytes() { du -sb "$PREPARED/$1" | awk '{ printf "%d", $1 / 1000000 }'; }

jq -n --arg r "$REGISTRY" '{"insecure-registries": [$r]}' >"$WORK/registries.json"
# shellcheck disable=SC2034 # lib_cluster.sh uses it
DAEMON_OPTIONS=(--registries "$WORK/registries.json")
mkdir -p "$WORK/times" "$PREPARED"/{plain,gzip}
cluster_up 2
cluster_join 1
start_registry
[ -e "$PREPARED/done" ] || prepare
say "$(megabytes plain) MB in $(find "$PREPARED/plain" -type f | wc -l) layers, $(megabytes gzip) MB with gzip," \
    "$(for layer in "$PREPARED"/plain/*; do tar -tf "$layer"; done | wc -l) entries"
[ "$ROUNDS" -gt 0 ] || exit 0
cat "$ARCHIVE" "$PREPARED"/{plain,gzip}/* >/dev/null # into the page cache
for _ in $(seq "$ROUNDS"); do round; done
row "SHA-256" hash
row "tar -x and a flush" unpack-plain
row "tar -xz and a flush" unpack-gzip
row "load" load unpack-plain
row "pull, gzip" pull unpack-gzip
row "fetch from a peer, plain" fetch-plain unpack-plain
row "fetch from a peer, gzip" fetch-gzip unpack-gzip
awk -v s="$STORED_KB" -v u="$UNPACKED_KB" 'BEGIN { printf "%-32s %6.2f times the unpacked files\n", "disk used after a load", s / u }'
