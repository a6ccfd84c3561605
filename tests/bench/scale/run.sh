#!/usr/bin/env bash
# ./dev bench scale [NODES]..: clusters of real daemons in network namespaces of this machine, three of
# them managers; the workers all join at once. One table for each size (40 100 200; at most 250).
set -eu
cd "$(dirname "$0")"
if [ $# != 1 ]; then
    [ $# != 0 ] || set -- 40 100 200
    for size; do bash ./run.sh "$size"; done
    exit
fi
. ../../e2e/lib_cluster.sh
. ../../e2e/lib_scale.sh

need jq
IDLE_S=20

# Sums over the daemons of hosts 1 to COUNT.
proc_files() { for i in $(seq "$1"); do echo "/proc/$(<"$WORK/$i/pid")/$2"; done; } # COUNT FILE
cpu_ms() { proc_files "$1" stat | xargs awk -v hz="$(getconf CLK_TCK)" '{ t += $14 + $15 } END { print t * 1000 / hz }'; }
memory_kb() { proc_files "$1" smaps_rollup | xargs awk '/^Pss:/ { k += $2 } END { print k }'; }

measure() { # WHAT COMMAND..
    local start all first
    start=$(milliseconds) all=$(cpu_ms "$HOSTS") first=$(cpu_ms 1)
    "${@:2}"
    printf '  %-16s %6d ms; processor time: all daemons %6d ms, first manager %5d ms; %5d kB per daemon\n' "$1" \
        $(($(milliseconds) - start)) $(($(cpu_ms "$HOSTS") - all)) $(($(cpu_ms 1) - first)) $(($(memory_kb "$HOSTS") / HOSTS))
}

say "$1 nodes"
scale_up "$1"
measure "join" scale_join
measure "global service" scale_deploy
sleep 15 # daemons return the memory of their start
measure "idle" sleep $IDLE_S
say "  leaders elected: $(cat "$WORK"/[123]/log | grep -c 'became leader')"
