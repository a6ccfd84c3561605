# shellcheck shell=bash
# For tests of images; source it after lib_cluster.sh.

export DOCKER_CONFIG=$WORK/docker-config DOCKER_BUILDKIT=0
d() { docker_on 1 "$@"; }
outside() { ip netns exec "$CLUSTER-client" "$@"; }
expect_store() { within 30 shoal "$1" image ls || fail "the image store of host $1 does not open"; }
sent_by() { host "$1" cat /sys/class/net/eth0/statistics/tx_bytes; }
limit_link() { # HOST MBIT/S: with a short queue, which does not delay gossip
    host "$1" tc qdisc replace dev eth0 root tbf rate "$2mbit" burst "$((3 * $2))k" latency 50ms
}
blob_on() { echo "$WORK/$1/state/runtime/blobs/sha256/${2#sha256:}"; } # HOST DIGEST
nothing_arrives() { prints_no . ls "$WORK/$1/state/runtime/blobs/tmp"; } # HOST
unpacks() { ls "$WORK/$1"/state/runtime/layers/*/root/"$2"; }             # HOST FILE
has_no_unnamed_layer() {                                                  # HOST; layer 0 is the runtime's own
    local layers=$WORK/$1/state/runtime/layers
    [ "$(find "$layers" -mindepth 1 -maxdepth 1 -name '[1-9]*' | wc -l)" = "$(find "$layers/chain" -type l | wc -l)" ]
}

tasks_print() { # SERVICE COUNT TEXT COMMAND..
    local task
    [ "$(for task in $(rows 1 "$1" | cut -d ' ' -f 1); do shoal 1 exec "$task" "${@:4}" 2>&1; done)" = "$(yes "$3" | head -n "$2")" ]
}
expect_tasks_print() { within 60 tasks_print "$@" || fail "service $1 does not have $2 tasks of version $3: $(shoal 1 service ps "$1")"; }

# --- Images are made in one OCI layout. Each function prints the descriptor of what it has made.

LAYOUT=$WORK/layout
OCI=application/vnd.oci.image
# shellcheck disable=SC2034 # for the tests
ARCH=$(dpkg --print-architecture)

add_blob() { # MEDIA-TYPE <BYTES
    local file hex
    mkdir -p "$LAYOUT/blobs/sha256"
    file=$(mktemp -p "$WORK")
    hex=$(tee "$file" | openssl dgst -sha256 -r | cut -c -64)
    printf '{"mediaType":"%s","digest":"sha256:%s","size":%d}' "$1" "$hex" "$(stat -c %s "$file")"
    mv "$file" "$LAYOUT/blobs/sha256/$hex"
}
digest_of() { [[ $1 =~ \"digest\":\ *\"([^\"]*) ]] && echo "${BASH_REMATCH[1]}"; } # DESCRIPTOR

file_layer() { # NAME <BYTES
    local dir
    dir=$(mktemp -d -p "$WORK")
    cat >"$dir/$1"
    tar -C "$dir" -c "$1" | add_blob "$OCI.layer.v1.tar"
    rm -r "$dir"
}
random_layer() { head -c "$2" /dev/urandom | file_layer "$1"; } # NAME SIZE

shell_tar() { # prints a root file system with busybox
    local root=$WORK/shell applet
    mkdir -p "$root"/{bin,etc}
    cp "$(command -v busybox)" "$root/bin/busybox"
    for applet in sh sleep cat ls rm mkdir ln stat id httpd wget; do ln -sf busybox "$root/bin/$applet"; done
    printf 'root:x:0:0::/:/bin/sh\nweb:x:33:33::/:/bin/sh\n' >"$root/etc/passwd"
    printf 'root:x:0:\nweb:x:33:\n' >"$root/etc/group"
    tar -C "$root" -c .
}
shell_layer() { shell_tar | add_blob "$OCI.layer.v1.tar"; }

add_image() { # ARCHITECTURE LAYER..; CONFIG: its "config" object
    local config
    config=$(jq -s --arg a "$1" --argjson c "${CONFIG:-null}" \
        '{architecture: $a, os: "linux", config: ($c // {}), rootfs: {type: "layers", diff_ids: map(.digest)}}' \
        <<<"${*:2}" | add_blob "$OCI.config.v1+json")
    jq -s --arg t "$OCI.manifest.v1+json" --argjson c "$config" '{schemaVersion: 2, mediaType: $t, config: $c, layers: .}' \
        <<<"${*:2}" | add_blob "$OCI.manifest.v1+json" | jq -c --arg a "$1" '.platform = {os: "linux", architecture: $a}'
}
index_of() { jq -s --arg t "$OCI.index.v1+json" '{schemaVersion: 2, mediaType: $t, manifests: .}' <<<"$*"; }
add_index() { index_of "$@" | add_blob "$OCI.index.v1+json"; } # IMAGE..

name_image() { # NAME IMAGE [OTHER DESCRIPTOR..]: the contents of the layout
    echo '{"imageLayoutVersion":"1.0.0"}' >"$LAYOUT/oci-layout"
    index_of "$(jq --arg n "$1" '.annotations["io.containerd.image.name"] = $n' <<<"$2")" "${@:3}" >"$LAYOUT/index.json"
}
load_image() { # HOST NAME IMAGE [OTHER DESCRIPTOR..]
    name_image "${@:2}"
    tar -C "$LAYOUT" -c . | shoal "$1" image load >/dev/null
}

# --- A registry for the layout, outside the cluster: image/registry.py. Daemons need --registries $WORK/registries.json.

start_registry() { # sets REGISTRY and REGISTRY_PID
    REGISTRY=$(address 100):5000
    mkdir -p "$LAYOUT/tags"
    echo "{\"insecure-registries\": [\"$REGISTRY\"]}" >"$WORK/registries.json"
    ip netns exec "$CLUSTER-client" python3 "$(dirname "${BASH_SOURCE[0]}")/image/registry.py" \
        "$(address 100)" 5000 "$LAYOUT" </dev/null >"$WORK/requests" 2>&1 &
    # shellcheck disable=SC2034 # for the test
    REGISTRY_PID=$!
    within 30 outside curl -sf "http://$REGISTRY/v2/" || fail "the registry does not start: $(cat "$WORK/requests")"
}
# The file is replaced at once, or the registry could answer a check with an empty digest.
set_tag() { digest_of "$2" >"$LAYOUT/tag.$BASHPID" && mv "$LAYOUT/tag.$BASHPID" "$LAYOUT/tags/$1"; } # TAG IMAGE
