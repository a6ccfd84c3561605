#!/usr/bin/env bash
# Platforms, and unusual archives, indexes and layers.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_image.sh

need jq docker openssl python3 zstd
expect_content() { # HOST IMAGE TEXT
    expect_exit 0 docker_on "$1" run --rm --network none "$2" cat /version
    expect_output "$3"
}

# shellcheck disable=SC2034 # lib_cluster.sh uses it
DAEMON_OPTIONS=(--registries "$WORK/registries.json")
cluster_up 2
cluster_join 1
start_registry
shell=$(shell_layer)
version() { add_image "${2:-$ARCH}" "$shell" "$(file_layer version <<<"$1")"; } # TEXT [ARCHITECTURE]
NARROW=$([ "$ARCH" = amd64 ] && echo 386 || echo arm)

say "-- the host's platform is chosen; a service is pinned to the index"
native=$(version native)
index=$(add_index "$(version foreign s390x)" "$(version narrow "$NARROW")" "$native")
set_tag all "$index"
expect_exit 0 d pull --platform "linux/$ARCH" "$REGISTRY/app:all"
expect_content 1 "$REGISTRY/app:all" native
expect_exit 0 d service create -d --name app --replicas 0 "$REGISTRY/app:all"
expect_exit 0 d service inspect app
expect_json ".[0].Spec.TaskTemplate | (.ContainerSpec.Image | endswith(\"$(digest_of "$index")\")) and (.Placement.Platforms | length) == 3"
foreign=$(version foreign s390x)
set_tag many "$(add_index "$(for _ in $(seq 40); do echo "$foreign"; done)" "$native")"
# On host 1: the next part needs host 2 to lack the layers.
expect_exit 0 shoal 1 service create -d --name many --constraint node.role==manager "$REGISTRY/app:many" busybox sleep 1d
expect_within 60 running 1 many 1
expect_exit 0 shoal 1 service rm many
set_tag most "$(add_index "$(for _ in $(seq 256); do echo "$foreign"; done)" "$native")"
expect_error 'more than 256 platforms' shoal 1 service create -d "$REGISTRY/app:most"
expect_error "this host supports only linux/$ARCH" d pull --platform linux/s390x "$REGISTRY/app:all"

expect_exit 0 api 1 POST "/images/create?fromImage=$REGISTRY/app&tag=absent"
expect_errors 404 # not an error inside a stream

say "-- a node has the index but not this platform's layer: the registry is next"
rm "$(blob_on 1 "$(jq -r '.layers[1].digest' "$(blob_on 1 "$(digest_of "$native")")")")"
expect_exit 0 docker_on 2 pull "$REGISTRY/app:all"
expect_content 2 "$REGISTRY/app:all" native
grep -q 'cannot use the image of node' "$WORK/2/log" || fail "host 1 was not asked first"

say "-- 32-bit images run, others are refused"
set_tag narrow "$(add_index "$(version foreign s390x)" "$(version narrow "$NARROW")")"
expect_content 1 "$REGISTRY/app:narrow" narrow
set_tag foreign "$(add_index "$(version foreign s390x)")"
expect_error "has no manifest for linux/$ARCH" d pull "$REGISTRY/app:foreign"

say "-- the index counts where the image's config names another platform"
set_tag mislabelled "$(add_index "$(version mislabelled s390x | jq -c ".platform.architecture = \"$ARCH\"")")"
expect_content 1 "$REGISTRY/app:mislabelled" mislabelled

say "-- a nested index next to a sha512 entry, from the registry and from a node"
sha512=$(jq -c --arg d "sha512:$(sha512sum </dev/null | cut -c -128)" '.digest = $d' <<<"$native")
set_tag nested "$(add_index "$sha512" "$(version foreign s390x)" "$(add_index "$(version nested)")")"
expect_content 1 "$REGISTRY/app:nested" nested
expect_exit 0 d image prune -f
expect_content 2 "$REGISTRY/app:nested" nested
! grep -qE "^$(address 2) .*/manifests/sha256:.* 200" <(sed -n '/manifests.nested/,$p' "$WORK/requests") || fail "host 2 used the registry"
set_tag sha512 "$(add_index "$sha512")"
expect_error 'sha512.* not supported' d pull "$REGISTRY/app:sha512"

say "-- an archive with a signature, and null for empty objects"
signature=$(add_image "$ARCH" "$(add_blob application/vnd.dev.sigstore.bundle.v0.3+json <<<'{}')" |
    jq -c 'del(.platform) | .artifactType = "application/vnd.dev.sigstore.bundle.v0.3+json"')
expect_exit 0 load_image 1 signed:1 "$(CONFIG='{"ExposedPorts": {"80/tcp": null}, "Labels": null}' version signed)" "$signature"
expect_content 1 signed:1 signed

say "-- a layer of zeros, and a very deep name"
mkdir "$WORK/odd"
truncate -s 100M "$WORK/odd/zeros"
tar -C "$WORK/odd" -c zeros | zstd -q >"$WORK/zeros.tar.zst"
expect_exit 0 d import "$WORK/zeros.tar.zst"
: >"$WORK/odd/f"
tar -C "$WORK/odd" --transform "s|^|$(printf 'd/%.0s' $(seq 2000))|" -cf "$WORK/deep.tar" f
expect_exit 0 timeout 60 "$SHOAL" --socket "$WORK/1/run/shoal.sock" image import "$WORK/deep.tar"
say "ok"
