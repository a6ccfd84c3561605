# shellcheck shell=bash
# The floor of starting replicas: the same containers and interfaces with conmon and crun alone. Source it after lib_cluster.sh.

# floor_start COUNT..: so many on each host, at once. They are copies of a container that runs there, and
# see a copy of its monitor's mounts.
floor_start() {
    local i=0 count bundles pids=() pid lower layer
    for count; do
        i=$((i + 1))
        bundles=("$WORK/$i"/run/runtime/containers/*)
        lower=
        for layer in "$WORK/$i"/state/runtime/layers/*/root; do lower=$layer${lower:+:$lower}; done
        nsenter -t "$(<"${bundles[0]}/conmon.pid")" -m -n unshare -m -n "$SHOAL_BUILD/bench_node_local_floor" \
            "${bundles[0]}/config.json" "$lower" "$WORK/$i/floor" "$WORK/$i/run/floor" "/$GROUP/floor$i" "$count" </dev/null &
        pids+=($!)
    done
    for pid in "${pids[@]}"; do wait "$pid" || return; done
}

floor_runs() { [ "$(group_pids "/$GROUP/floor?" | wc -l)" = "$1" ]; } # COUNT

floor_remove() {
    within 30 group_gone "/$GROUP/floor?" || fail "the containers of the floor do not go away"
    within 30 rm -rf "$WORK"/?/floor "$WORK"/?/run/floor || fail "the files of the floor do not go away"
}
