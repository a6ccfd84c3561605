#!/usr/bin/env bash
# What the daemon asks of the kernel to start and to remove a task with a network. Raise a bound only on purpose.
# Each count is the least of several rounds, so the daemon's periodic work is no part of it. The last two bounds leave room for
# changes that share one batch in one run, and not in another.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq strace

# KIND|BOUND OF A START|OF A REMOVAL|PATTERN
BOUNDS='processes|1|0|execve\(
mounts|3|3| (mount|umount2)\(
netlink requests|44|18|send(to|msg)\(.*AF_NETLINK
flushes|30|22| (f(data)?sync|syncfs)\('

sandboxes() { [ "$(find "$WORK/1/run" -path '*netns/*' | wc -l)" = "$1" ]; }
runs() { [ "$(api 1 GET '/containers/json?all=1' 2>/dev/null | jq length)" = "$1" ] && running 1 web "$1" && sandboxes $((OTHERS + $1)); }
trace() { # NAME REPLICAS
    local tracer
    strace -f -b execve -e trace=execve,mount,umount2,sendto,sendmsg,fsync,fdatasync,syncfs -o "$WORK/$1" \
        -p "$(cat "$WORK/1/pid")" 2>"$WORK/attached-$1" &
    tracer=$!
    expect_within 30 grep -q attached "$WORK/attached-$1"
    expect_exit 0 shoal 1 service scale -d "web=$2"
    expect_within 60 runs "$2"
    kill "$tracer"
    wait "$tracer" || true
}
# A timer checks the host's rules after changes of interfaces, so a trace may hold any number of checks. Each lists the chains once.
REQUESTS_OF_CHECK=15
count() { # FILE PATTERN
    local checks=0
    [[ $2 != *NETLINK ]] || checks=$(grep -cE 'nlmsg_type=0xa04|NFT_MSG_GETCHAIN' "$1" || true)
    echo $(($(grep -cE "$2" "$1" || true) - checks * REQUESTS_OF_CHECK))
}
least() { for file in "$WORK/$1".*; do count "$file" "$2"; done | sort -n | head -n 1; } # NAME PATTERN

cluster_up 1
cluster_join 1
make_small_image
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 1 network create back
expect_exit 0 shoal 1 service create -d --name web --network back --stop-grace-period 0s web:1 sleep 1d
expect_running 1 web 1
OTHERS=$(($(find "$WORK/1/run" -path '*netns/*' | wc -l) - 1))
for round in 1 2 3 4 5; do
    trace "start.$round" 2
    trace "removal.$round" 1
done

while IFS='|' read -r kind start_max removal_max pattern; do
    start=$(least start "$pattern") removal=$(least removal "$pattern")
    say "$kind: $start for a start (at most $start_max), $removal for a removal (at most $removal_max)"
    [ "$start" -gt 0 ] && [ "$start" -le "$start_max" ] && [ "$removal" -le "$removal_max" ] || exceeded=$kind
done <<<"$BOUNDS"
[ -z "${exceeded:-}" ] || fail "the count of $exceeded is out of its bounds"
