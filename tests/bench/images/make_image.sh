#!/usr/bin/env bash
# make_image.sh ARCHIVE: writes the image bench-image:1 as `docker save` does. It has about 500 MB in three layers: the
# files of Debian packages that `./dev bench` has installed on this machine. bash, sleep and python3 run in it.
set -euo pipefail

ARCHIVE=${1:?usage: make_image.sh ARCHIVE}
NAME=bench-image:1
OCI=application/vnd.oci.image
DIR=$(mktemp -d)
trap 'rm -rf "$DIR"' EXIT
mkdir -p "$DIR/blobs/sha256"
: >"$DIR/taken"

add_blob() { # MEDIA-TYPE <BYTES: prints its descriptor
    local hex
    hex=$(tee "$DIR/blob" | openssl dgst -sha256 -r | cut -c -64)
    printf '{"mediaType":"%s","digest":"sha256:%s","size":%d}\n' "$1" "$hex" "$(stat -c %s "$DIR/blob")"
    mv "$DIR/blob" "$DIR/blobs/sha256/$hex"
}

# Their files and those of their dependencies, where they really are: /bin and /lib are links into /usr.
# shellcheck disable=SC2016 # the format of dpkg-query
files_of() { # PACKAGE..
    apt-cache depends --recurse --installed --important "$@" | grep '^[a-z0-9]' |
        xargs dpkg-query -W -f '${db:Status-Status} ${binary:Package}\n' 2>/dev/null | sed -n 's/^installed //p' |
        xargs dpkg-query -L | grep '^/' | grep -vE '^/(\.|dev/.*|proc/.*|sys/.*)$' |
        sed -E 's#^/(bin|sbin|lib|lib64)/#/usr/\1/#' | LC_ALL=C sort -u |
        while read -r file; do
            if [ -e "$file" ] || [ -L "$file" ]; then echo "${file#/}"; fi
        done
}

add_layer() { # PACKAGE..: with what the layers below do not have
    { files_of "$@" || true; } | LC_ALL=C comm -23 - "$DIR/taken" >"$DIR/files" # apt also lists what is not installed
    [ -s "$DIR/files" ] || { echo "make_image.sh: $* must be installed" >&2; exit 1; }
    LC_ALL=C sort -o "$DIR/taken" "$DIR/taken" "$DIR/files"
    tar -C / -c --no-recursion --verbatim-files-from -T "$DIR/files" | add_blob "$OCI.layer.v1.tar"
}

{
    add_layer base-files bash dash coreutils util-linux grep sed apt
    add_layer python3 git
    add_layer gcc libc6-dev cmake
} >"$DIR/layers"
config=$(jq -cs --arg a "$(dpkg --print-architecture)" '{architecture: $a, os: "linux",
    config: {Env: ["PATH=/usr/sbin:/usr/bin"], Cmd: ["bash"]}, rootfs: {type: "layers", diff_ids: map(.digest)}}' "$DIR/layers" |
    add_blob "$OCI.config.v1+json")
manifest=$(jq -cs --arg t "$OCI.manifest.v1+json" --argjson c "$config" \
    '{schemaVersion: 2, mediaType: $t, config: $c, layers: .}' "$DIR/layers" | add_blob "$OCI.manifest.v1+json")
jq -c --arg t "$OCI.index.v1+json" --arg n "docker.io/library/$NAME" \
    '{schemaVersion: 2, mediaType: $t, manifests: [.annotations["io.containerd.image.name"] = $n]}' <<<"$manifest" >"$DIR/index.json"
jq -cs --arg n "$NAME" --argjson c "$config" 'def path: "blobs/sha256/" + .digest[7:];
    [{Config: ($c | path), RepoTags: [$n], Layers: map(path)}]' "$DIR/layers" >"$DIR/manifest.json"
echo '{"imageLayoutVersion":"1.0.0"}' >"$DIR/oci-layout"
tar -C "$DIR" -cf "$ARCHIVE" --sort=name blobs index.json manifest.json oci-layout
