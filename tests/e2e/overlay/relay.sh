#!/bin/bash
# Two hosts that are cut off from each other talk through a third. Each has another number of data-path threads, and
# only the data port is open: no flow hangs.
. "${SHOAL_SOURCE:?}/tests/e2e/lib_overlay.sh"
command -v nft >/dev/null || skip "needs nft"

lab_up a b c
on_host wire nft 'add table bridge t; add chain bridge t f { type filter hook forward priority 0; }
    add rule bridge t f iifname { a, b } oifname { a, b } drop; add rule bridge t f udp sport != 7947 drop'
node_start a threads=4
node_start b threads=3
node_start c threads=2
for h in a b c; do say $h net back 4096 10.0.9.0/24 fd00:9::/64 >/dev/null; done
all_know
sandbox c other back 10.0.9.31 fd00:9::31
sandbox a web back 10.0.9.11 fd00:9::11
sandbox b db back 10.0.9.21 fd00:9::21
wait_for "a session with the relay" is_up a c
wait_for "the other session with the relay" is_up b c
WAIT_SECONDS=30 wait_for "a session through the relay" is_up a b

EXEC="exec" in_sandbox b db socat TCP-LISTEN:5000,reuseaddr,fork,backlog=64 PIPE &
echo $! >"$LAB_DIR/pids/echo"
wait_for "listener" is_listening b db 5000
head -c 30000 /dev/urandom >"$LAB_DIR/sent"
echoed=$(in_sandbox a web sh -c "for i in \$(seq 64); do
    timeout 60 socat -t 60 - TCP:10.0.9.21:5000 <'$LAB_DIR/sent' | cmp -s - '$LAB_DIR/sent' && echo ok &
done; wait" | wc -l)
[ "$echoed" = 64 ] || fail "$echoed of 64 flows"
counter_is_at_least c relayed_bytes $((2 * 64 * 30000)) || fail "the relay's counters: $(say c stats)"
echo ok
