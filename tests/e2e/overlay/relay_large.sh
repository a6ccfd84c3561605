#!/bin/bash
# In a large cluster, where sessions are made on demand, a container's frames make their host find a relay.
. "${SHOAL_SOURCE:?}/tests/e2e/lib_overlay.sh"
command -v nft >/dev/null || skip "needs nft"

lab_up a b c
on_host wire nft 'add table bridge t; add chain bridge t f { type filter hook forward priority 0; }
    add rule bridge t f iifname { a, b } oifname { a, b } drop'
for h in a b c; do
    node_start $h
    say $h net back 4096 10.0.9.0/24 fd00:9::/64 >/dev/null
    for i in $(seq 16); do say $h peer "other$i" "192.0.2.$i" 7947 down >/dev/null; done
done
all_know
sandbox a web back 10.0.9.11 fd00:9::11
sandbox b db back 10.0.9.21 fd00:9::21
! is_up a c || fail "a session without any frame"

in_sandbox a web ping -c 1 -W 0.1 10.0.9.21 >/dev/null || true
wait_for "a session with the relay" is_up a c # long before a cut would count as a need
wait_for "an answer through the relay" in_sandbox a web ping -c 1 -W 0.3 10.0.9.21
counter_is_at_least c relayed_bytes 1 || fail "the relay's counters: $(say c stats)"
echo ok
