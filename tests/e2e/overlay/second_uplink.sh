#!/usr/bin/env bash
# A host has a second uplink, and routing rules for its addresses. Only that uplink leads to the client, so each
# form of a published port must answer through it, as the host's own servers do.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need socat

far() { ip -n "$CLUSTER-far" "$@"; }
h1() { ip -n "$CLUSTER-1" "$@"; }
answer() { # PROTOCOL TARGET SOURCE
    echo who | host far timeout 3 socat -t 2 - "$1:$2,bind=$3$([ "$1" = tcp ] || echo ,readbytes=7)"
}
answers4() { expect_match_within 30 '^served$' answer "$1" "$2" 198.51.100.2; }
answers6() { expect_match_within 30 '^served$' answer "$1" "$2" '[fd51::2]'; }
SERVER='socat UDP6-RECVFROM:80,ipv6only=0,fork "SYSTEM:read x; echo served" &
    exec socat TCP6-LISTEN:80,ipv6only=0,fork "SYSTEM:read x; seq 20000; echo served"'
create() { # NAME HOST OPTION..
    expect_exit 0 shoal 1 service create -d --stop-signal KILL --name "$1" --constraint "node.hostname==h$2" "${@:3}" \
        web:1 sh -c "$SERVER"
}

cluster_up 2
make_small_image socat
cluster_join 1
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null
ip netns add "$CLUSTER-far"
h1 link add eth1 type veth peer name eth0 netns "$CLUSTER-far"
h1 addr add 192.168.50.2/24 dev eth1
h1 addr add fd50::2/64 dev eth1 nodad
h1 addr add fd99::1/64 dev eth0 nodad
for address in 192.168.50.1/24 198.51.100.2/32; do far addr add $address dev eth0; done
for address in fd50::1/64 fd51::2/128; do far addr add $address dev eth0 nodad; done
h1 link set eth1 up
far link set eth0 up
h1 route add default via fd99::fe
host 1 sysctl -qw net.ipv4.conf.all.rp_filter=1 net.ipv4.conf.eth1.rp_filter=2

create here 1 -p 8080:80 -p 8080:80/udp -p 192.168.50.2:8084:80 -p eth1:8085:80
create there 2 -p 8081:80 -p 8081:80/udp
create direct 1 -p mode=host,published=8082,target=80 -p mode=host,published=8082,target=80,protocol=udp
expect_exit 0 shoal 1 container run -d --stop-signal KILL -p 8083:80 -p 8083:80/udp web:1 sh -c "$SERVER"
expect_exit 0 shoal 1 address create second 192.168.50.50
expect_settled

say "-- the rules come while the ports are open; the uplink is a tunnel, so the tasks must learn its MTU"
h1 route add default via 192.168.50.1 mtu lock 1280 table 100
h1 route add default via fd50::1 mtu lock 1280 table 100
h1 rule add from 192.168.50.0/24 lookup 100 priority 1000
h1 -6 rule add from fd50::/64 lookup 100 priority 1000
for port in 8080 8081 8082 8083; do
    for protocol in tcp udp; do
        answers4 $protocol "192.168.50.2:$port"
        answers4 $protocol "192.168.50.50:$port"
        answers6 $protocol "[fd50::2]:$port"
    done
done
for port in 8084 8085; do answers4 tcp "192.168.50.2:$port"; done

say "-- the first interface, the host itself and its containers still reach the ports"
for port in 8080 8081 8082; do
    expect_success '^served$' host client socat -t 2 - "tcp:$(address 1):$port" <<<who
    expect_success '^served$' host 1 socat -t 2 - "tcp:127.0.0.1:$port" <<<who
    expect_success '^served$' shoal 1 container run --rm web:1 sh -c "echo who | socat -t 2 - tcp:192.168.50.2:$port"
done

say "-- another program makes the check of sources strict"
host 1 sysctl -qw net.ipv4.conf.shoal0.rp_filter=1
answers4 tcp 192.168.50.2:8082
