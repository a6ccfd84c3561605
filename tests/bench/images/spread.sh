#!/usr/bin/env bash
# ./dev bench images spread [MEGABYTES [MBIT/S]]: an image (1000 MB) on one of 8 hosts reaches the other 7, over links of
# limited rate (50 Mbit/s). Needs 17 times the image's size in /tmp. Fails if a target is missed.
set -eu
cd "$(dirname "$0")"
. ../../e2e/lib_cluster.sh
. ../../e2e/lib_image.sh

need jq openssl tc
SIZE=$((${1:-1000} * 1000000)) RATE=${2:-50} SMALL=2000000 MISSED=0
QUIET=1000000 # more than the cluster's own traffic during an update, less than any layer

sent_by_all() {
    local i sum=0
    for i in $(seq "$HOSTS"); do sum=$((sum + $(sent_by "$i"))); done
    echo "$sum"
}
measure() { # TITLE COMMAND..: sets TOOK (ms), FIRST and ALL (bytes sent)
    TOOK=$(milliseconds) FIRST=$(sent_by 1) ALL=$(sent_by_all)
    expect_exit 0 "${@:2}"
    TOOK=$(($(milliseconds) - TOOK)) FIRST=$(($(sent_by 1) - FIRST)) ALL=$(($(sent_by_all) - ALL))
    printf '%-32s %8d ms   first host sent %8d kB   all sent %8d kB\n' "$1" "$TOOK" $((FIRST / 1000)) $((ALL / 1000))
}
target() { # TITLE VALUE UNIT LIMIT
    awk -v t="$1" -v v="$2" -v u="$3" -v l="$4" 'BEGIN {
        printf "    %-44s %5.2f (at most %s)%s\n", t, v / u, l, (v / u > l ? " MISSED" : ""); exit (v / u > l) }' || MISSED=1
}
deploy() {
    shoal 1 service create --detach --name app --mode global --stop-grace-period 0s \
        --update-parallelism 0 --update-monitor 1ms "$1" sleep 1d
    within 3600 runs_everywhere "$1"
}
update() {
    shoal 1 service update --detach --image "$1" app
    within 600 runs_everywhere "$1"
}
runs_everywhere() { # IMAGE
    sleep 0.5 # asking takes processor time from the hosts
    api 1 GET /tasks | holds --arg i "$1" "map(select(.Status.State == \"running\" and .Spec.ContainerSpec.Image == \$i)) | length == $HOSTS"
}

cluster_up 8
cluster_join 1
for i in $(seq "$HOSTS"); do limit_link "$i" "$RATE"; done
layers=("$(shell_layer)" "$(random_layer a $((SIZE * 6 / 10)))" "$(random_layer b $((SIZE * 3 / 10)))"
    "$(random_layer c $((SIZE / 10 - 2 * SMALL)))")
first=$(add_image "$ARCH" "${layers[@]}" "$(random_layer app "$SMALL")")
load_image 1 app:1 "$first"
rm -r "$LAYOUT"
second=$(add_image "$ARCH" "${layers[@]}" "$(random_layer app "$SMALL")")
load_image 1 app:2 "$second"

COPY=$((SIZE * 8 / RATE / 1000))
say "$((SIZE / 1000000)) MB in 5 layers; one copy at $RATE Mbit/s takes $COPY ms"
measure "a service on all 8 hosts" deploy "app@$(digest_of "$first")"
target "sent by the first host / size of the image" "$FIRST" "$SIZE" 1.3
target "until all tasks run / one copy" "$TOOK" "$COPY" 1.5
measure "update: one layer of 2 MB is new" update "app@$(digest_of "$second")"
target "sent by all / 7 copies of that layer" "$ALL" $((7 * SMALL)) 1.13
measure "update: all hosts have the image" update "app@$(digest_of "$first")"
target "sent by all, MB" "$ALL" "$QUIET" 1
exit "$MISSED"
