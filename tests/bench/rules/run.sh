#!/usr/bin/env bash
# ./dev bench rules: what 100 rules cost. Three services on one host: two without rules, of which the second
# shows the noise, and one with. The client is on that host too, and then on another. SECS (8): of each row.
set -eu
cd "$(dirname "$0")"
. ../../e2e/lib_rules.sh

# shellcheck disable=SC2119 # no further programs
rules_up
start plain 2 --network back
start twin 2 --network back
start guarded 2 --network back --allow "$(seq -s , -f near:%g 9001 9050),$(seq -s , -f far:%g 9001 9050)"
start near 2 --network back
start far 1 --network back
TARGETS=()
netns_of() { echo "/proc/$(task_of "$1" .Status.ContainerStatus.PID)/ns/net"; }
for service in near far plain twin guarded; do expect_listening $service; done
for service in plain twin guarded; do
    TARGETS+=("$(netns_of $service)" "$(addresses_of $service eth0 | head -n 1)")
done
expect_within 30 reaches far "${TARGETS[1]}:80"
expect_refused far "${TARGETS[5]}:80"
expect_prints 100 grep -c 'tcp \. 90' <(inside guarded nft list set inet shoal_allow ports4)

port=9049
for client in near far; do
    printf '%-20s %6s %11s   %-22s   %s\n' "client: $client" rounds "no rules" "no rules, in %" "100 rules, in %"
    "$SHOAL_BUILD/bench_rules_pairs" "${SECS:-8}" $((port++)) "$(cat "$WORK/1/pid")" "$(cat "$WORK/2/pid")" \
        "$(netns_of $client)" "${TARGETS[@]}"
done
