#!/bin/bash
# The host forwards packets of its containers and nothing else, unless somebody else turned forwarding on,
# before or later. Containers are reached by published ports only, even by a route to their addresses.
# Routes of the host do not keep a node from starting.
. "${SHOAL_SOURCE:?}/tests/e2e/lib_overlay.sh"
command -v nft >/dev/null || skip "needs nft"

# Host a is between the networks of world and lan; both have routes through it.
lab_up a b world lan
ip -n "${LAB}lan" link del w0
ip link add w1 netns "${LAB}a" type veth peer name w1 netns "${LAB}lan"
for i in 1 2; do
    end=$([ $i = 1 ] && echo a || echo lan)
    ip -n "$LAB$end" addr add "10.201.0.$i/24" dev w1
    ip -n "$LAB$end" addr add "fd98::$i/64" dev w1 nodad
done
ip -n "${LAB}a" link set w1 up
ip -n "${LAB}lan" link set w1 up
on_host lan ip route add default via 10.201.0.1
on_host lan ip -6 route add default via fd98::1
on_host world ip route add 10.201.0.0/24 via 10.200.0.1
on_host world ip -6 route add fd98::/64 via fd99::1

passes() { on_host world ping -q -c 1 -W 1 "$1"; }
is_dropped() { no_reply passes "$1"; }
node_up() { # HOST
    node_start "$1" egress=auto
    say "$1" net back 4096 10.0.9.0/24 - >/dev/null
    HOSTS=$1 sandbox "$1" web back 10.0.9.11 - egress publish=8080:80
}

is_dropped 10.201.0.2 && is_dropped fd98::2 || fail "forwarded before the start"
pings_lan() { on_host a ping -q -c 1 -W 1 "$1" >/dev/null; }
pings_lan 10.201.0.2 && pings_lan fd98::2 || fail "the test's networks do not work"
node_up a
pings a web 10.200.0.3 >/dev/null || fail "no external connectivity"
pings a web 10.201.0.2 >/dev/null || fail "no external connectivity by the second interface"
is_dropped 10.201.0.2 || fail "the host became a router for IPv4"
is_dropped fd98::2 || fail "the host became a router for IPv6"

# A route to the containers' subnet opens none of their ports but the published one.
inner=$(in_sandbox a web ip -o -4 addr show egress0 | awk '{ sub("/.*", "", $4); print $4 }')
on_host world ip route add 172.31.192.0/18 via 10.200.0.1
EXEC="exec" in_sandbox a web socat TCP-LISTEN:81,fork,reuseaddr SYSTEM:'echo inner' &
echo $! >"$LAB_DIR/pids/inner"
EXEC="exec" in_sandbox a web socat TCP-LISTEN:80,fork,reuseaddr SYSTEM:'echo published' &
echo $! >"$LAB_DIR/pids/published"
wait_for "listeners" is_listening a web 81
wait_for "listeners" is_listening a web 80
reads() { on_host "$1" timeout 2 socat - "TCP:$2,connect-timeout=1" </dev/null; }
[ "$(reads a "$inner:81")" = inner ] || fail "the host does not reach its container"
[ "$(reads world 10.200.0.1:8080)" = published ] || fail "the published port does not answer"
[ -z "$(reads world "$inner:81" 2>/dev/null)" ] || fail "an unpublished port answers to a route"

# Others that turn forwarding on get it, and a restart does not change what they have.
on_host a sysctl -qw net.ipv4.ip_forward=1
wait_for "forwarding of IPv4 that the administrator turned on" passes 10.201.0.2
is_dropped fd98::2 || fail "IPv6 follows IPv4"
on_host a sysctl -qw net.ipv6.conf.all.forwarding=1
wait_for "forwarding of IPv6 that the administrator turned on" passes fd98::2
node_kill a
passes 10.201.0.2 || fail "forwarding ended with the program"
node_up a
passes 10.201.0.2 && passes fd98::2 || fail "forwarding ended with a restart"

# Wide routes are no conflict, and another subnet is chosen.
subnet_of() { say "$1" status | tr ' ' '\n' | sed -n 's/^egress=//p'; }
on_host b ip route add 172.16.0.0/12 via 10.200.0.3
on_host b ip route add 192.168.192.0/20 via 10.200.0.3 table 52 # as a VPN does
node_up b
had=$(subnet_of b)
[ "$had" = 192.168.128.0/18 ] || fail "the subnet is $had"
pings b web 10.200.0.3 >/dev/null || fail "no external connectivity beside a wide route"
node_kill b
on_host b ip route add 192.168.130.0/24 via 10.200.0.3 # a conflict with what containers use
node_up b
[ "$(subnet_of b)" = "$had" ] || fail "the subnet of running containers changed"
echo ok
