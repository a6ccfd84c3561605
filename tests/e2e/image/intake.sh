#!/usr/bin/env bash
# Layers are unpacked while they arrive. An image that does not arrive whole leaves none of them.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_image.sh

need jq openssl python3
MB=1000000
expect_nothing() {
    expect_within 60 has_no_unnamed_layer 1
    expect_within 60 nothing_arrives 1
    expect_prints '' ls "$WORK/1/state/runtime/layers/chain"
    expect_prints '' shoal 1 image ls -q
}
save() { # IMAGE: as $WORK/image.tar, its largest layer last
    name_image app:1 "$1"
    (cd "$LAYOUT" && tar -cf "$WORK/image.tar" oci-layout index.json -T <(ls -Sr blobs/sha256/*))
    rm -r "$LAYOUT/blobs"
}
load_half() { # sets CLIENT; descriptor 7 takes the rest
    "$SHOAL" --socket "$WORK/1/run/shoal.sock" image load <"$WORK/pipe" >"$WORK/load" 2>&1 &
    CLIENT=$!
    exec 7>"$WORK/pipe"
    head -c $((3 * MB)) "$WORK/image.tar" >&7
    expect_within 60 unpacks 1 large
    expect_prints '' ls "$WORK/1/state/runtime/layers/chain"
}
end_load() {
    exec 7>&-
    ! wait "$CLIENT" || fail "half an archive was loaded"
}

# shellcheck disable=SC2034 # lib_cluster.sh uses it
DAEMON_OPTIONS=(--registries "$WORK/registries.json")
cluster_up 1
expect_store 1
start_registry
mkfifo "$WORK/pipe"

say "-- a client that ends, and a daemon that is killed, in the middle of a layer"
save "$(add_image "$ARCH" "$(random_layer small $((MB / 2)))" "$(random_layer large $((5 * MB)))")"
load_half
kill "$CLIENT"
end_load
expect_nothing
load_half
daemon_kill 1
end_load
expect_within 30 ended "$(cat "$WORK/1/pid")"
daemon_start 1
expect_store 1
expect_nothing

say "-- a layer in the middle that is refused"
echo text >"$WORK/text"
bad=$({ tar -C "$WORK" -cP --transform 's,^,../,' text && head -c "$MB" /dev/zero; } | add_blob "$OCI.layer.v1.tar")
save "$(add_image "$ARCH" "$(random_layer a "$MB")" "$bad" "$(random_layer b "$MB")")"
expect_error 'path escapes the layer' shoal 1 image load -i "$WORK/image.tar"
expect_nothing

say "-- a layer that is not what the config says"
packed=$(head -c "$MB" /dev/urandom >"$WORK/noise" && tar -C "$WORK" -cz noise | add_blob "$OCI.layer.v1.tar+gzip")
set_tag packed "$(add_image "$ARCH" "$packed")" # its diff id is the digest of the packed bytes
expect_error "unpacks to digest .* but the image's config has" shoal 1 image pull "$REGISTRY/app:packed"
expect_nothing

say "-- a registry whose last bytes are wrong"
layer=$(random_layer large $((5 * MB)))
set_tag 1 "$(add_image "$ARCH" "$(shell_layer)" "$layer")"
blob=$LAYOUT/blobs/sha256/$(digest_of "$layer" | cut -d : -f 2)
cp "$blob" "$WORK/good"
printf wrong | dd of="$blob" bs=1 seek=$((4 * MB)) conv=notrunc status=none
expect_error 'digest mismatch' shoal 1 image pull "$REGISTRY/app:1"
expect_nothing
cp "$WORK/good" "$blob"

say "-- a pull unpacks what it has while the registry holds back the rest"
shoal 1 image pull "$REGISTRY/halting:1" >"$WORK/pull" 2>&1 &
pull=$!
expect_within 25 unpacks 1 large
expect_prints '' shoal 1 image ls -q
: >"$LAYOUT/go"
wait "$pull" || fail "$(cat "$WORK/pull")"
expect_exit 0 has_no_unnamed_layer 1
tar -xOf "$blob" large | cmp - "$WORK"/1/state/runtime/layers/*/root/large || fail "the file is not the layer's"

say "-- no room for the layers"
daemon_stop 1
rm -r "$WORK/1/state/runtime/"{layers/*,references}
on_1() { nsenter -t "$(cat "$WORK/1/mounts.pid")" -m "$@"; }
on_1 mount -t tmpfs -o size=4m small "$WORK/1/state/runtime/layers"
daemon_start 1
expect_store 1
set_tag full "$(add_image "$ARCH" "$(random_layer a "$MB")" "$(random_layer large $((5 * MB)))")"
expect_error '[Nn]o space' shoal 1 image pull "$REGISTRY/app:full"
expect_prints '' on_1 find "$WORK/1/state/runtime/layers" -mindepth 1 -maxdepth 2 -not -path '*/layers/0*' -not -name chain
expect_exit 0 nothing_arrives 1
say "ok"
