#!/usr/bin/env bash
# A client that knows only the floating addresses, and has them in its neighbour cache, reaches a service through each
# fault of their holder. The times are printed, not judged.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq nft ping

V4=10.99.0.50 V6=fd99::50
client() { ip netns exec "$CLUSTER-client" "$@"; }
switch() { ip netns exec "$CLUSTER-sw" "$@"; }
answers() { client curl -sf -m 0.5 "http://$V4:8080/" && client curl -sf -m 0.5 "http://[$V6]:8080/"; }
holders() { # ADDRESS
    local i
    for i in 1 2 3; do ! ip -n "$CLUSTER-$i" -o addr | grep -q " $1/" || echo "$i"; done
}
is_settled() { shoal 1 doctor && [ "$(holders $V4 | wc -l)" = 1 ] && [ "$(holders $V4)" = "$(holders $V6)" ]; }
settle() {
    expect_within 90 is_settled
    expect_within 30 answers
    holder=$(holders $V4)
}
expect_move() { # FAULT: after it has begun
    local began
    began=$(milliseconds)
    expect_within 30 answers
    say "-- $1: both addresses answer after $(($(milliseconds) - began)) ms"
}

cat >"$WORK/hook" <<T
#!/bin/sh
[ -e "$WORK/first" ] || hostname >"$WORK/first"
[ "\$(hostname)" != "\$(cat "$WORK/first")" ] && echo "\$(hostname) \$*" >"$WORK/routed"
T
chmod +x "$WORK/hook"
DAEMON_OPTIONS+=(--address-hook "$WORK/hook" --address-hook-timeout 9s)
scale_timers 25
cluster_up 3
wire other 10.99.0.60
for i in 1:1 2:2 3:3 client:100 other:60; do
    ip netns exec "$CLUSTER-${i%:*}" sysctl -qw net.ipv6.conf.eth0.keep_addr_on_down=1 || skip "the kernel lacks IPv6"
    ip -n "$CLUSTER-${i%:*}" addr add "fd99::${i#*:}/64" dev eth0 nodad
done
# Only an announcement changes what the client knows.
client sysctl -qw net.ipv{4,6}.neigh.eth0.{base_reachable_time_ms=600000,delay_first_probe_time=600}
make_image
cluster_join
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
expect_exit 0 shoal 1 service create --name web --mode global --stop-signal KILL -p 8080:80 web:1 sh -c "$(web_server one)"

say "-- an address that is in use, or out of reach, is refused"
expect_error 'address of node h2' shoal 1 address create a "$(address 2)"
expect_error 'another machine' shoal 1 address create a 10.99.0.60
expect_error 'another machine' shoal 1 address create a fd99::60
expect_error 'broadcast address' shoal 1 address create a 10.99.0.255
expect_error 'no Ethernet interface on that subnet' shoal 1 address create a 192.0.2.50
expect_prints '' shoal 1 address ls -q

say "-- a node whose own address has no subnet holds one of its link, as long as it has the route"
ip -n "$CLUSTER-2" addr add fd98::2/128 dev eth0 nodad
ip -n "$CLUSTER-2" addr add 10.98.0.2/32 dev eth0
ip -n "$CLUSTER-2" route add 10.97.0.0/24 via 10.99.0.60
expect_error 'no Ethernet interface on that subnet' shoal 1 address create a 10.97.0.50
for place in 'fd98:: 64' '10.98.0. 24'; do
    net=${place% *} bits=${place#* }
    ip -n "$CLUSTER-2" route add "${net}0/$bits" dev eth0
    ip -n "$CLUSTER-client" addr add "${net}100/$bits" dev eth0
    expect_success 'held by h2' shoal 1 address create routed "${net}50"
    expect_within 30 client ping -c 3 -i 1 "${net}50"
    expect_prints 1 grep -c "this node holds ${net}50" "$WORK/2/log"
    ip -n "$CLUSTER-2" route del "${net}0/$bits" dev eth0
    expect_within 10 prints_no . holders "${net}50"
    expect_exit 0 shoal 1 address rm routed
done
ip -n "$CLUSTER-2" addr del fd98::2/128 dev eth0
ip -n "$CLUSTER-2" addr del 10.98.0.2/32 dev eth0

say "-- a hook that fails passes the address to another node"
expect_exit 0 shoal 1 address create --hook cloud 192.0.2.50
expect_success "^h$(holders 192.0.2.50) acquire 192.0.2.50 [0-9]+\$" cat "$WORK/routed"
say "-- a hook that fails later is reported"
printf '#!/bin/sh\nexit 1\n' >"$WORK/hook"
expect_match_within 120 'address cloud .* hook now fails' shoal 1 doctor
expect_exit 0 shoal 1 address rm cloud
expect_within 10 prints_no . holders 192.0.2.50

# The hosts' ids are random, so only a constraint begins both on one.
expect_exit 0 shoal 1 node update --label-add edge=yes h1
expect_success 'held by h1' shoal 1 address create --constraint node.labels.edge==yes four $V4
expect_success 'held by h1' shoal 1 address create --constraint node.labels.edge==yes six $V6
expect_match_within 10 'address four .* cannot move' shoal 1 doctor
for i in 2 3; do expect_exit 0 shoal 1 node update --label-add edge=yes "h$i"; done

settle
host_kill "$holder"
expect_move 'power'
ip -n "$CLUSTER-$holder" link set eth0 up
daemon_start "$holder"

settle
switch ip link set "p$holder" down
expect_move 'link'
switch ip link set "p$holder" up

for side in iifname oifname; do
    settle
    switch nft "table bridge cut { chain frames { type filter hook forward priority 0; $side p$holder drop; }; }"
    expect_move "cut at $side"
    switch nft delete table bridge cut
done

say "-- doctor names another machine that answers for it"
settle
ip -n "$CLUSTER-other" addr add $V4/32 dev eth0
expect_match_within 60 "address four .*$(ip -n "$CLUSTER-other" -j link show eth0 | jq -r '.[0].address')" shoal 1 doctor
ip -n "$CLUSTER-other" addr del $V4/32 dev eth0

say "-- it stays without a quorum, and while its daemon is replaced"
ip -n "$CLUSTER-$holder" monitor address >"$WORK/changes" &
monitor=$!
is_renewed() { [ "$(grep -c " $V4/" "$WORK/changes")" -gt "$1" ]; }
for i in 1 2 3; do daemon_stop "$i"; done
expect_within 30 is_renewed $(($(grep -c " $V4/" "$WORK/changes") + 3))
daemon_start "$holder"
expect_within 30 is_renewed $(($(grep -c " $V4/" "$WORK/changes") + 4))
expect_within 30 answers
kill "$monitor"
expect_absent "Deleted.*($V4|$V6)" cat "$WORK/changes"
