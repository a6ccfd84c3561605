#!/bin/bash
# A network that was created unencrypted: kernel VXLAN with static entries. It works in both families,
# it is readable on the wire, and an encrypted network next to it is not.
. "${SHOAL_SOURCE:?}/tests/e2e/lib_overlay.sh"

lab_up a b
for h in a b; do
    node_start $h
    say $h net open 5000 10.0.5.0/24 fd00:5::/64 unencrypted >/dev/null
    say $h net back 4096 10.0.9.0/24 - >/dev/null
done
all_know
sandbox a pub_a open 10.0.5.1 fd00:5::1
sandbox b pub_b open 10.0.5.2 fd00:5::2
sandbox a sec_a back 10.0.9.1 -
sandbox b sec_b back 10.0.9.2 -
wait_for "a session" is_up a b
wait_for "unencrypted, IPv4" pings a pub_a 10.0.5.2
wait_for "unencrypted, IPv6" pings a pub_a fd00:5::2
pings b pub_b 10.0.5.1 >/dev/null || fail "unencrypted, the other way"
pings a sec_a 10.0.9.2 >/dev/null || fail "encrypted"
in_sandbox a pub_a ping -q -c 1 -W 1 -M "do" -s 1422 10.0.5.2 >/dev/null || fail "a full packet"

EXEC="exec" on_host b tcpdump -i w0 -n -U -w "$LAB_DIR/wire.pcap" udp >/dev/null 2>"$LAB_DIR/tcpdump.err" &
echo $! >"$LAB_DIR/pids/tcpdump"
wait_for "tcpdump" grep -q "listening on" "$LAB_DIR/tcpdump.err"
in_sandbox a sec_a ping -q -c 2 -i 0.05 -W 1 -p 5ec5ec5ec5ec5ec5 -s 200 10.0.9.2 >/dev/null
in_sandbox a pub_a ping -q -c 2 -i 0.05 -W 1 -p 0be00be00be00be0 -s 200 10.0.5.2 >/dev/null
is_recorded() { [ "$(stat -c %s "$LAB_DIR/wire.pcap")" -gt 2000 ]; }
wait_for "packets in the record" is_recorded
kill "$(cat "$LAB_DIR/pids/tcpdump")"
LC_ALL=C grep -qaP '\x0b\xe0\x0b\xe0\x0b\xe0' "$LAB_DIR/wire.pcap" || fail "the unencrypted network is not readable"
! LC_ALL=C grep -qaP '\x5e\xc5\xec\x5e' "$LAB_DIR/wire.pcap" || fail "the encrypted network is readable"

# Endpoints come and go.
say b nosandbox pub_b >/dev/null
say a noep open pub_b/open >/dev/null
is_gone() { no_reply pings a pub_a 10.0.5.2; }
wait_for "removal" is_gone
sandbox b pub_c open 10.0.5.3 fd00:5::3
wait_for "a new endpoint" pings a pub_a 10.0.5.3
say a reconcile >/dev/null
pings a pub_a 10.0.5.3 >/dev/null || fail "after reconciliation"
echo "ok"
