#!/usr/bin/env bash
# Forty nodes: the workers join all at once, each with one command, and a global service with a network
# and an image that only one node has runs on all. Then a task reaches
# nodes that its own has never sent to, with the first packet.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_scale.sh

need jq
scale_up 40
scale_join
scale_deploy
say "40 nodes run the service"

# shellcheck disable=SC2016 # the shell inside expands
first_packets() {
    local addresses
    addresses=$(api 1 GET /tasks | jq -r '.[] | select(.Status.State == "running") | .NetworksAttachments[0].Addresses[0] | split("/")[0]')
    # shellcheck disable=SC2086 # one word each
    shoal 1 exec "$(rows 1 everywhere | head -n 1 | cut -d ' ' -f 1)" \
        busybox sh -c 'for a; do busybox ping -q -c 1 -W 20 "$a" || exit; done' - $addresses
}
expect_exit 0 first_packets

if [ "$(nice)" = 0 ] && [ "$(nice -n -1 nice 2>/dev/null)" = -1 ]; then
    say "-- managers get a processor first, workers and containers do not"
    nice_of() { ps -o ni= -p "$1" | tr -d ' '; }
    [ "$(nice_of "$(<"$WORK/1/pid")")" -lt 0 ] || fail "the manager has no priority"
    [ "$(nice_of "$(<"$WORK/4/pid")")" = 0 ] || fail "a worker has priority"
    [ "$(nice_of "$(containers 1 | awk 'NR == 1 { print $2 }')")" = 0 ] || fail "a container has the manager's priority"
fi
