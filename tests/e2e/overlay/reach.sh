#!/usr/bin/env bash
# Who can reach what: every cell of reach.txt, the closed ones too, in IPv4 and IPv6, over TCP and UDP, at every
# address of the target. The targets are on node 1. Each source exists on or beside both nodes and sends everything
# through its node. The table is walked again in each state that changes the rules of a host.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
need jq python3 iptables-restore ip6tables-restore

# --- The table

declare -A CELL # by "TARGET SOURCE": its ways, between spaces
KINDS=()
while IFS='|' read -ra fields; do
    case ${fields[0]// /} in
    source) KINDS+=("${fields[1]// /}") ;;
    target) for i in "${!KINDS[@]}"; do CELL[${fields[1]// /} ${KINDS[i]}]="${fields[i + 3]} "; done ;;
    esac
done < <(grep '^[a-z]' reach.txt)

# --- The machines: beside node N, "lanN" is on eth0 and "sideN" on eth1. "gateN" and "farN-end" are on
# interfaces that forward IPv4 by their own setting.

declare -A NETNS # by name

# Its loopback interface stays down, so that it sends even packets for 127.0.0.1 to the node.
neighbour() { # NAME OWN4 OWN6 NODE4 NODE6
    NETNS[$1]=/run/netns/$CLUSTER-$1
    host "$1" sysctl -qw net.ipv4.conf.eth0.route_localnet=1
    ip -n "$CLUSTER-$1" -batch - <<EOF
link set eth0 up
addr add $2/24 dev eth0
addr add $3/64 dev eth0 nodad
route add default via $4
route add default via $5
EOF
}

cluster_up 2
for n in 1 2; do
    NETNS[host$n]=/run/netns/$CLUSTER-$n
    ip netns add "$CLUSTER-lan$n"
    ip netns add "$CLUSTER-side$n"
    ip -n "$CLUSTER-sw" link add "lan$n" up master br0 type veth peer name eth0 netns "$CLUSTER-lan$n"
    ip -n "$CLUSTER-$n" -batch - <<EOF
link add eth1 up type veth peer name eth0 netns $CLUSTER-side$n
addr add fd99::$n/64 dev eth0 nodad
addr add 10.88.$n.1/24 dev eth1
addr add fd88:$n::1/64 dev eth1 nodad
EOF
    neighbour "lan$n" "10.99.0.10$n" "fd99::10$n" "$(address $n)" "fd99::$n"
    neighbour "side$n" "10.88.$n.2" "fd88:$n::2" "10.88.$n.1" "fd88:$n::1"
    for name in "2 gate$n" "3 far$n-end"; do
        i=${name% *} name=${name#* }
        ip netns add "$CLUSTER-$name"
        ip -n "$CLUSTER-$n" link add "eth$i" up type veth peer name eth0 netns "$CLUSTER-$name"
        ip -n "$CLUSTER-$n" addr add "10.8$i.$n.1/24" dev "eth$i"
        ip -n "$CLUSTER-$n" addr add "fd8$i:$n::1/64" dev "eth$i" nodad
        host $n sysctl -qw "net.ipv4.conf.eth$i.forwarding=1"
        neighbour "$name" "10.8$i.$n.2" "fd8$i:$n::2" "10.8$i.$n.1" "fd8$i:$n::1"
    done
done

# --- The containers. They only lend their networks: reach.py has the servers and the clients.

# ROW, its container, its port there; then for a published port its number, and what it is restricted to.
TARGETS="all app 80 8080
loopback app 81 8081 127.0.0.1
interface app 82 8082 eth1
address app 83 8083 10.88.1.1
address app 84 8084 fd88:1::1
ipv4 app 87 8087 0.0.0.0
ipv6 app 88 8088 ::
host-mode app 85 8085
unpublished app 86
refused guarded 86
solo-all solo 80 9080
solo-loopback solo 81 9081 127.0.0.1
solo-address solo 83 9083 10.88.1.1
solo-address solo 84 9084 fd88:1::1
solo-unpublished solo 86"

publish_options() { # CONTAINER
    local row name port published only protocol
    while read -r row name port published only; do
        [ "$name" = "$1" ] && [ -n "$published" ] || continue
        [[ $only != *:* ]] || only=[$only]
        for protocol in tcp udp; do
            if [ "$row" = host-mode ]; then
                echo "--publish=mode=host,published=$published,target=$port,protocol=$protocol"
            else
                echo "--publish=${only:+$only:}$published:$port/$protocol"
            fi
        done
    done <<<"$TARGETS"
}

declare -A TASKS STANDALONE # by name: the node
task() { # NAME NODE OPTION..
    TASKS[$1]=$2
    expect_exit 0 shoal 1 service create -d --name "$1" --constraint "node.hostname==h$2" --stop-signal KILL "${@:3}" \
        web:1 sleep 1d
}
standalone() { # NAME NODE OPTION..
    STANDALONE[$1]=$2
    expect_exit 0 shoal "$2" run -d --name "$1" "${@:3}" web:1 sleep 1d
}
connect() { expect_exit 0 api 1 POST "/networks/$1/connect" "{\"Container\":\"$2\"}"; expect_errors 200; } # NETWORK NAME
inside() { nsenter --net="${NETNS[$1]}" "${@:2}"; } # NAME COMMAND..
find_netns() {                                      # NAME NODE CONTAINER
    local pid
    pid=$(api "$2" GET "/containers/$3/json" 2>/dev/null | jq -e .State.Pid) || fail "$1 has no process"
    NETNS[$1]=/proc/$pid/ns/net
}

make_small_image
cluster_join 1
for n in 1 2; do
    expect_exit 0 shoal $n image import "$WORK/image.tar" web:1
    expect_exit 0 shoal $n network create -d bridge --ipv6 --internal --subnet 10.73.0.0/24 --subnet fd73::/64 cellar
done
expect_exit 0 shoal 1 network create --ipv6 --attachable --subnet 10.71.0.0/24 --subnet fd71::/64 common
expect_exit 0 shoal 1 network create -d bridge --ipv6 --subnet 10.72.0.0/24 --subnet fd72::/64 home
expect_exit 0 shoal 1 network create --ipv6 other
expect_exit 0 shoal 1 network create --ipv6 --internal internal

mapfile -t options < <(publish_options app)
task app 1 --network common "${options[@]}"
task guarded 1 --network common --allow app:86 -p 7000:80/udp
task mate2 2 --network common
for n in 1 2; do # A published port puts these tasks on the ingress network.
    task "other$n" $n --network other -p "701$n:80/udp"
    task "internal$n" $n --network internal -p "702$n:80/udp"
    standalone "other-solo$n" $n
    standalone "inside$n" $n --network cellar
done
mapfile -t options < <(publish_options solo)
standalone solo 1 --network home "${options[@]}"
standalone mate1 1 --network home
connect common solo
connect common mate1

for name in "${!STANDALONE[@]}"; do find_netns "$name" "${STANDALONE[$name]}" "$name"; done
for name in "${!TASKS[@]}"; do
    expect_within 120 running 1 "$name" 1
    find_netns "$name" "${TASKS[$name]}" "$(rows 1 "$name" | cut -d ' ' -f 1)"
done
declare -A VIPS
for name in app guarded; do
    VIPS[$name]=$(api 1 GET "/services/$name" 2>/dev/null | jq -er '.Endpoint.VirtualIPs[].Addr | sub("/.*"; "")')
done

addresses() { # NAME [PATTERN OF INTERFACES]: lines of "INTERFACE ADDRESS"
    inside "$1" ip -o addr show scope global | awk -v only="${2:-.}" '$2 ~ only { sub("/.*", "", $4); print $2, $4 }'
}

# Containers on internal networks get the routes that they could add with CAP_NET_ADMIN.
for n in 1 2; do
    for gateway in 10.73.0.1 fd73::1; do inside "inside$n" ip route replace default via $gateway; done
    expect_match_within 60 '\.' addresses "host$n" ^sh- # Without a route, every probe would count as closed.
    expect_match_within 60 : addresses "host$n" ^sh-
    for gateway in $(addresses "host$n" ^sh- | cut -d ' ' -f 2); do
        inside "internal$n" ip route replace default via "$gateway"
    done
done

# --- A walk

IS_ROUTER=
is_neighbour() { [[ $1 = lan* || $1 = side* || $1 = gate* ]]; } # SOURCE

# probe ROW SOURCE ADDRESS PORT TARGET TARGET_PORT WAY: it is open if the cell has that way.
probe() {
    local kind=${2%[12]} verdict=closed devices=-
    kind=${kind%-solo}
    [[ ${CELL[$1 $kind]} != *" $7 "* ]] || verdict=open
    # These have a route to the ingress network, and a program can choose the way through the host instead.
    [[ $2 != other[12] ]] || devices=-,egress0
    echo "probe $verdict ${NETNS[$2]} $devices $3 $4 ${NETNS[$5]} $6 $1: from $2"
}

# The control: a target answers itself, also one that is closed to all sources.
listen() { # ROW TARGET PORT ADDRESS..
    local at
    echo "listen ${NETNS[$2]} $3"
    for at in "${@:4}"; do echo "probe open ${NETNS[$2]} - $at $3 ${NETNS[$2]} $3 $1: from itself"; done
}

probe_published() { # ROW SOURCE TARGET TARGET_PORT PORT ONLY NODE_ADDRESSES
    local at way
    for at in $7 127.0.0.1 ::1; do
        case $at in
        ::1) way=$at ;;
        127.0.0.1) if is_neighbour "$2"; then way=node; else way=$at; fi ;;
        "$6") way=address ;;
        10.73.0.1 | fd73::1) if [[ $2 = inside* ]]; then way=gateway; else way=node; fi ;;
        *) way=node ;;
        esac
        [[ ($1 != ipv4 || $at != *:*) && ($1 != ipv6 || $at = *:*) ]] || way=none
        [[ $2 = *1 || ($3 = app && $1 != host-mode) ]] || way=none # Node 2 does not have this port.
        probe "$1" "$2" "$at" "$5" "$3" "$4" "$way"
    done
}

probe_directly() { # ROW SOURCE TARGET TARGET_PORT TARGET_ADDRESSES
    local interface at way
    while read -r interface at; do
        case $interface/$at in
        */10.71.* | */fd71:*) way=overlay ;;
        */10.72.* | */fd72:*) way=local ;;
        egress0/*) way=egress ;;
        vip/*) way=none ;;
        *) way=ingress ;;
        esac
        [[ $2 = *1 || $way = overlay || $way = ingress ]] || way=none
        probe "$1" "$2" "$at" "$4" "$3" "$4" "$way"
    done <<<"$5"
}

probe_machine() { # SOURCE
    local n=${1: -1} name at way=routed
    if [[ -n $IS_ROUTER && $1 != gate* ]] && is_neighbour "$1"; then way=if-router; fi
    probe behind "$1" "10.83.$n.2" 80 "far$n-end" 80 $way
    if [[ $1 = gate* ]]; then # Only that machine's replies are routed too.
        probe machine "$1" "10.83.$n.2" 80 "far$n-end" 80 $way
        return
    fi
    if [[ $1 = side* ]]; then name=lan$n; else name=side$n; fi
    for at in ${OWN[$name]}; do probe machine "$1" "$at" 80 "$name" 80 $way; done
}

probes() {
    local sources source row name port published only at
    local -A OWN PLACES
    sources=$(printf '%s\n' "${!NETNS[@]}" | grep '[12]$')
    for name in host1 host2 lan1 lan2 side1 side2; do OWN[$name]=$(addresses $name | grep -v '^eth[23]' | cut -d ' ' -f 2); done
    for name in app guarded solo; do
        [ -z "${NETNS[$name]:-}" ] || PLACES[$name]=$(addresses $name; for at in ${VIPS[$name]:-}; do echo "vip $at"; done)
    done
    while read -r row name port published only; do
        [ -n "${NETNS[$name]:-}" ] || continue
        listen "$row" "$name" "$port" 127.0.0.1 ::1
        for source in $sources; do
            probe_directly "$row" "$source" "$name" "$port" "${PLACES[$name]}"
            [ -z "$published" ] ||
                probe_published "$row" "$source" "$name" "$port" "$published" "$only" "${OWN[host${source: -1}]}"
        done
    done <<<"$TARGETS"
    for name in lan1 lan2 side1 side2; do
        echo "listen ${NETNS[$name]} 80" # The process of its node is the control.
        for at in ${OWN[$name]}; do probe machine "host${name: -1}" "$at" 80 "$name" 80 routed; done
    done
    for name in far1-end far2-end; do echo "listen ${NETNS[$name]} 80"; done
    for source in $sources; do probe_machine "$source"; done
}

walk() { # STATE: with the probes that were written last
    say "-- $1"
    python3 reach.py <"$WORK/probes" || fail "$1: the nodes do not behave as reach.txt says"
}

probes >"$WORK/probes"
walk "a running cluster"
run_command shoal 1 doctor
expect_match 'node h1: it drops IPv4 packets from eth. to eth.'
expect_match 'node h2: it drops IPv6 packets from eth. to eth.'
for cell in "${!CELL[@]}"; do
    grep -q " ${cell% *}: from ${cell#* }[12]$" "$WORK/probes" || fail "no probe tries the cell '$cell'"
done

for n in 1 2; do # From here on, a VPN's table has routes around all subnets of containers.
    for subnet in 172.16.0.0/12 10.128.0.0/9 10.72.0.0/15 fd72::/15 fdf6::/16; do
        host $n ip route add $subnet dev eth1 table 52
    done
    for family in -4 -6; do host $n ip $family rule add priority 5270 lookup 52; done
done

for n in 1 2; do host $n nft flush ruleset; done
for n in 1 2; do expect_within 60 host $n nft list table inet shoal_egress; done
walk "after a reload of the firewall has removed all rules"

for n in 1 2; do daemon_stop $n; done
walk "while the daemons are stopped"

firewall() { # POLICY: as ufw does, it accepts known connections, loopback, ICMP and the ports that the nodes need.
    local n version
    for n in 1 2; do
        for version in '' 6; do
            host $n "ip${version}tables-restore" <<EOF
*filter
:INPUT $1
:FORWARD $1
-A INPUT -i lo -j ACCEPT
-A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
-A INPUT -p icmp${version:+v6} -j ACCEPT
-A INPUT -p tcp --dport 2377 -j ACCEPT
-A INPUT -p udp -m multiport --dports 2377,7946,7947 -j ACCEPT
-A FORWARD -i eth2 -o eth3 -j ACCEPT
-A FORWARD -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
COMMIT
EOF
        done
    done
}
firewall DROP
for n in 2 1; do daemon_start $n; done
expect_ready 1 1 2
walk "behind a firewall that drops by default, with daemons that have taken over"
firewall ACCEPT

forwarding() { # 0|1
    local n
    for n in 1 2; do host $n sysctl -qw "net.ipv4.ip_forward=$1" "net.ipv6.conf.default.forwarding=$1"; done
}
forwarding 1
IS_ROUTER=1 probes >"$WORK/probes"
walk "on nodes that the administrator has made routers"
run_command shoal 1 doctor
[[ $OUT != *"it drops"* ]] || fail "doctor says that a router drops packets: $OUT"
forwarding 0 # This also resets the setting of each interface.
unset "NETNS[gate1]" "NETNS[gate2]"
for n in 1 2; do expect_match_within 60 'nfproto ipv6 drop' host $n nft list chain inet shoal_egress others; done

for n in 2 1; do expect_exit 0 shoal $n leave --force; done
for name in "${!TASKS[@]}"; do unset "NETNS[$name]"; done
for n in 1 2; do expect_within 60 prints_no '^sh-' addresses "host$n"; done
expect_within 60 prints_no ' 10\.71\.' addresses solo
probes >"$WORK/probes"
walk "after the nodes have left the cluster"
say ok
