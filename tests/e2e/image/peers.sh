#!/usr/bin/env bash
# Images between nodes: relaying, several sources, and nodes that lie, stall or have a full disk.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_image.sh

need jq docker openssl tc
MB=1000000
new_image() { # HOSTS LAYER..: sets IMAGE
    local i manifest
    manifest=$(add_image "$ARCH" "${@:2}")
    IMAGE=localhost:1/app@$(digest_of "$manifest")
    for i in $1; do load_image "$i" app:1 "$manifest"; done
    rm -r "$LAYOUT"
}
start_pull() { docker_on "$1" pull "$IMAGE" >"$WORK/$1/pull" 2>&1 & PULLS[$1]=$!; }
expect_pulled() { wait "${PULLS[$1]}" || fail "pull on host $1: $(tail -n 3 "$WORK/$1/pull")"; }
receives() { [ -n "$(find "$WORK/$1/state/runtime/blobs/tmp" -type f -size +100k)" ]; }
start_chain() { # HOST..: each receives bytes while host 1 is far from having sent the layer
    local i
    limit_link 1 3
    for i in "$@"; do
        start_pull "$i"
        within 60 receives "$i" || fail "host $i receives nothing"
    done
}

cluster_up 4
cluster_join 1

say "-- three nodes fetch at once; the source sends one copy"
new_image 1 "$(random_layer a $((20 * MB)))"
sent=$(sent_by 1)
start_chain 2 3 4
expect_within 30 unpacks 4 a
expect_prints '' ls "$WORK/4/state/runtime/layers/chain" # it is still arriving
limit_link 1 1000
for i in 2 3 4; do expect_pulled "$i"; done
sent=$(($(sent_by 1) - sent))
[ "$sent" -lt $((26 * MB)) ] || fail "host 1 sent $sent bytes for 20 MB"

say "-- layers come from several nodes at once"
new_image '2 3' "$(random_layer a $((3 * MB)))" "$(random_layer b $((3 * MB)))" "$(random_layer c $((3 * MB)))"
for i in 2 3; do
    limit_link "$i" 20
    before[i]=$(sent_by "$i")
done
expect_exit 0 docker_on 4 pull "$IMAGE"
for i in 2 3; do
    [ $(($(sent_by "$i") - before[i])) -gt $((3 * MB)) ] || fail "host $i sent no layer"
    limit_link "$i" 1000
done

say "-- wrong bytes are refused; another node's are used"
layer=$(random_layer a 100000)
new_image '1 2' "$layer"
cp "$(blob_on 2 "$(digest_of "$layer")")" "$WORK/good"
for i in 1 2; do printf wrong | dd of="$(blob_on "$i" "$(digest_of "$layer")")" seek=9 conv=notrunc status=none; done
expect_error 'cannot fetch it from node [0-9a-z]{25}: .*corrupt' docker_on 3 pull "$IMAGE"
expect_error 'No such image' docker_on 3 image inspect "$IMAGE"
expect_exit 0 nothing_arrives 3
expect_within 60 has_no_unnamed_layer 3
cp "$WORK/good" "$(blob_on 2 "$(digest_of "$layer")")"
expect_exit 0 docker_on 3 pull "$IMAGE"

say "-- a relay that stalls is bypassed"
new_image 1 "$(random_layer a $((20 * MB)))"
start_chain 2 3
kill -STOP "$(cat "$WORK/2/pid")"
limit_link 1 1000
expect_pulled 3
grep -q 'fetching it from node' "$WORK/3/log" || fail "host 3 did not use the relay"
kill -CONT "$(cat "$WORK/2/pid")"

say "-- a full disk"
wire 5 "$(address 5)"
echo "$GUARD $CLUSTER 5" >"$WORK/owner"
host_start 5
on_5() { nsenter -t "$(cat "$WORK/5/mounts.pid")" -m "$@"; }
BLOBS=$WORK/5/state/runtime/blobs
mkdir -p "$BLOBS"
on_5 mount -t tmpfs -o size=4m small "$BLOBS"
daemon_start 5
expect_exit 0 shoal 5 join --token "$(shoal 1 token worker -q)" --advertise-addr "$(address 5)" "$(address 1):2377"
expect_ready 1 5
shell_tar | docker_on 5 import - shell >/dev/null
expect_exit 0 docker_on 5 run -d --name old --network none shell sleep 1d
is_full() { docker_on 5 pull "$IMAGE" 2>&1 | grep -i 'cannot store it on this node: no space.*docker image prune'; }
within 60 is_full || fail "$(docker_on 5 pull "$IMAGE" 2>&1)" # once it knows the other nodes
expect_exit 0 on_5 ls "$BLOBS/tmp"
expect_output ''
expect_exit 0 docker_on 5 exec old ls
on_5 mount -o remount,size=64m "$BLOBS"
expect_exit 0 docker_on 5 pull "$IMAGE"
say "ok"
