#!/usr/bin/env bash
# What metrics and the web page cost an idle manager: docs/benchmarks/cluster.md.
set -eu
cd "$(dirname "$0")"
. ../../e2e/lib_cluster.sh
need jq
cluster_up 3
cluster_join 1
make_image
shoal 1 image import "$WORK/image.tar" idle:1 >/dev/null
for i in {1..10}; do shoal 1 service create -d --name "s$i" --replicas 3 idle:1 sleep 1d >/dev/null; done

restart() { # [OPTION..]
    kill "$(cat "$WORK/1/pid")"
    within 30 ended "$(cat "$WORK/1/pid")"
    daemon_start 1 "$@"
    pid=$(cat "$WORK/1/pid")
    sleep 30 # the start's work is not measured
}
cpu_us() { cat "/proc/$pid"/task/*/schedstat | awk '{ ns += $1 } END { printf "%d", ns / 1000 }'; }
memory() { awk '/^(VmRSS|RssAnon)/ { printf " %s %d kB", $1, $2 }' "/proc/$1/status"; }
get() { host 1 curl -sf --noproxy '*' -o /dev/null "$1"; }
measure() { # TITLE INTERVAL COMMAND..: for a minute
    local before i
    before=$(cpu_us)
    for ((i = 0; i < 60; i += $2)); do
        sleep "$2" &
        "${@:3}"
        wait $!
    done
    say "$1: $((($(cpu_us) - before) / 1000)) ms of CPU per minute,$(memory "$pid")"
}

for i in {1..10}; do expect_running 1 "s$i" 3; done
restart
measure "neither" 60 true
restart --metrics-listen 127.0.0.1:9323
ip netns exec "$CLUSTER-1" "$SHOAL" --socket "$WORK/1/run/shoal.sock" ui >"$WORK/url" 2>/dev/null &
ui=$!
within 30 test -s "$WORK/url"
measure "both on, no client" 60 true
measure "scraped every 15 s" 15 get http://127.0.0.1:9323/metrics
measure "page open" 3 get "$(cat "$WORK/url")overview"
say "shoal ui:$(memory $ui)"
