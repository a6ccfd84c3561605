#!/usr/bin/env bash
# shoal image send: from engines and archives, only the layers that the node lacks. Host 2 is the user's machine.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_image.sh

need jq docker
cluster_up 2
expect_store 1
expect_store 2
ENGINE=unix://$WORK/2/run/shoal.sock
base=$(shell_layer)
version() { add_image "$ARCH" "$base" "$(echo "$1" | file_layer version)"; } # TEXT
expect_sent() { # "N of M" VERSION COMMAND..: the image runs, and has all its blobs
    expect_success "^sending $1 layers" "${@:3}"
    [ "$(d run --rm --network none "app:$2" cat /version)" = "$2" ] || fail "app:$2 does not run"
    shoal 1 image save -o /dev/null "app:$2" || fail "app:$2 lacks a blob"
}

say "-- from Shoal, Docker and Podman"
for i in 1 2 3; do load_image 2 "app:$i" "$(version "$i")"; done
expect_sent '2 of 2' 1 shoal 1 image send --from "$ENGINE" app:1
DOCKER_HOST=$ENGINE expect_sent '1 of 2' 2 shoal 1 image send app:2
expect_match '^read from docker'
expect_match ', 0\.0 MB$'
export DOCKER_CONFIG=$WORK/docker
expect_exit 0 docker context create node --docker "host=unix://$WORK/1/run/shoal.sock"
expect_exit 0 docker context use node
mkdir "$WORK/bin"
printf '#!/bin/sh\necho "asked $DOCKER_CONTEXT" >&2; exit 1\n' | install /dev/stdin "$WORK/bin/docker"
PATH=$WORK/bin:$PATH expect_error 'asked default' shoal 1 image send --from docker app:2 # not the node itself
unset DOCKER_CONFIG
printf '#!/bin/sh\nexit 1\n' >"$WORK/bin/docker"
printf '#!/bin/sh\nexec "%s" --host "%s" "$@"\n' "$SHOAL" "$ENGINE" >"$WORK/bin/podman"
chmod +x "$WORK"/bin/*
expect_sent '1 of 2' 3 env PATH="$WORK/bin" "$SHOAL" --socket "$WORK/1/run/shoal.sock" image send app:3
expect_match '^read from podman'
expect_error missing shoal 1 image send --from "$ENGINE" missing:1

say "-- from an archive of Docker before version 25, which has only manifest.json"
load_image 2 app:4 "$(version 4)"
mkdir "$WORK/old"
shoal 2 image save app:4 | tar -x -C "$WORK/old"
tar -C "$WORK/old" --exclude index.json -cf "$WORK/old.tar" .
expect_sent '1 of 2' 4 shoal 1 image send -i "$WORK/old.tar"

say "-- from a compressed OCI archive, whose known layer is compressed in another way"
packed=$(gzip <"$LAYOUT/blobs/sha256/$(digest_of "$base" | cut -d : -f 2)" | add_blob "$OCI.layer.v1.tar+gzip")
image=$(jq --argjson l "$packed" '.layers[0] = $l' "$LAYOUT/blobs/sha256/$(digest_of "$(version 5)" | cut -d : -f 2)" |
    add_blob "$OCI.manifest.v1+json")
name_image app:5 "$image"
(cd "$LAYOUT" && tar -cz --exclude "$(digest_of "$base" | cut -d : -f 2)" -f "$WORK/oci.tgz" .)
expect_sent '[0-9]+ of [0-9]+' 5 shoal 1 image send -i "$WORK/oci.tgz"
[ ! -e "$(blob_on 1 "$(digest_of "$packed")")" ] || fail "the known layer was sent"

say "-- mistakes"
head -c 3000 "$WORK/oci.tgz" >"$WORK/cut.tgz"
expect_error 'is it complete' shoal 1 image send -i "$WORK/cut.tgz"
expect_exit 2 shoal 1 image send
expect_exit 2 shoal 1 image send -i "$WORK/old.tar" app:4
say "ok"
