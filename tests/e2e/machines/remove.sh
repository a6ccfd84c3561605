#!/usr/bin/env bash
# The package is removed from a node that runs a service, whether its daemon runs, was stopped or has crashed.
# The machine is then as it was before, and has at no time routed between its two networks.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_machines.sh
. ../lib_maintenance.sh
need ping iptables iptables-legacy

back() { ip netns exec "$CLUSTER-back" "$@"; }
second_network() { # behind machine 2; the client has routes to it
    ip netns add "$CLUSTER-back"
    ip -n "$CLUSTER-2" link add eth1 type veth peer name eth0 netns "$CLUSTER-back"
    printf '%s\n' 'addr add 10.88.0.1/24 dev eth1' 'addr add fd88::1/64 dev eth1 nodad' \
        'addr add fd99::2/64 dev eth0 nodad' 'link set eth1 up' | host 2 ip -b -
    printf '%s\n' 'addr add 10.88.0.2/24 dev eth0' 'addr add fd88::2/64 dev eth0 nodad' 'link set eth0 up' \
        'route add default via 10.88.0.1' 'route add default via fd88::1' | back ip -b -
    printf '%s\n' 'addr add fd99::100/64 dev eth0 nodad' "route add 10.88.0.0/24 via $(address 2)" \
        'route add fd88::/64 via fd99::2' | host client ip -b -
    host 2 sysctl -qw net.ipv4.ip_forward=1 net.ipv4.ip_forward=0 # a new namespace may inherit either
}
count_arrivals() {
    back nft 'add table inet seen; add chain inet seen input { type filter hook input priority 0; }
        add rule inet seen input ip saddr 10.99.0.100 counter; add rule inet seen input ip6 saddr fd99::100 counter'
}
arrivals() { back nft list table inet seen | sed -n 's/.*packets \([0-9]*\).*/\1/p' | xargs; } # IPv4 and IPv6

traces() { # of machine 2
    machine 2 sh -c 'cd /proc/sys/net
        ip rule && ip -6 rule
        grep -s . ipv[46]/conf/*/forwarding ipv6/conf/*/accept_ra ipv4/conf/*/route_localnet netfilter/*_tcp_timeout_close
        ls ipv4/conf; ip route show table all | grep -v fe80::; nft -s list ruleset 2>/dev/null; iptables-legacy -S
        cat /proc/mounts; ls -d /run/shoal /run/docker.sock 2>/dev/null
        ps -e -o stat=,comm= | grep -E "^[^Z].*(shoal|conmon|httpd|busybox)"' || true
    group_dirs "/$GROUP/h2"
}
expect_as_before() { diff <(echo "$before") <(traces) >&2 || fail "machine 2 is not as it was"; }
install_on() { expect_exit 0 machine "$1" dpkg --no-triggers --install /root/shoal.deb; }
remove() { expect_exit 0 machine 2 dpkg --no-triggers "$1" shoal; expect_as_before; }
expect_serving() {
    expect_ready 1 2
    expect_within 60 runs_command 2 httpd
    expect_within 60 runs_command 2 'sleep 1d'
    expect_within 60 ask 2
}
crash() { machine 2 sh -ec ': >/run/units/shoal.service/stopping; kill -KILL "$(systemctl show -p MainPID --value shoal)"'; }
has_chains() { machine 2 sh -c 'nft list chain inet wall SHOAL-FORWARD && iptables -S SHOAL-FORWARD && iptables-legacy -S SHOAL-FORWARD'; }

machines_up 2
make_package "$VERSION"
make_image
second_network
count_arrivals
for i in 1 2; do machine_put "$i" "$(package_of "$VERSION")" /root/shoal.deb; done
machine 2 sh -c "mkdir /etc/shoal && echo 'cgroup-parent = /$GROUP/h2' >/etc/shoal/daemon.conf"

say "-- the probes arrive if the machine routes"
for target in 10.88.0.2 fd88::2; do
    ip netns exec "$CLUSTER-client" ping -q -i 0.01 "$target" >/dev/null 2>&1 &
done
host 2 sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
expect_match_within 30 '^[1-9][0-9]* [1-9]' arrivals
host 2 sysctl -qw net.ipv4.ip_forward=0 net.ipv6.conf.all.forwarding=0

# Firewalls that drop by default, so that they get Shoal's chain, and that let the probes through.
machine 2 nft 'add table inet wall; add chain inet wall forward { type filter hook forward priority 0; policy drop; }
    add rule inet wall forward oifname eth1 accept'
for tool in iptables iptables-legacy; do machine 2 sh -ec "$tool -P FORWARD DROP; $tool -A FORWARD -o eth1 -j ACCEPT"; done
before=$(traces)
arrived=$(arrivals)

say "-- a daemon that never had work"
install_on 1
install_on 2
remove --remove

say "-- a daemon that runs"
install_on 2
cluster_join 1
for i in 1 2; do expect_exit 0 shoal "$i" image import "$WORK/image.tar" web:1; done
expect_exit 0 shoal 1 service create -d --name web --mode global -p 8080:80 --stop-signal KILL web:1 sh -c "$(web_server web)"
expect_exit 0 shoal 2 network create --driver bridge own
expect_exit 0 shoal 2 container run -d --name alone --network own -p 8081:80 --restart always --stop-signal KILL web:1 sleep 1d
expect_serving
expect_within 30 has_chains
remove --remove
expect_within 30 node_is 1 2 down
expect_exit 0 shoal 1 node inspect h2
expect_json '.[0].Status.Message == "the node left or was stopped"' # it has said so, and was not merely missed

say "-- a daemon that was stopped, and has left its traffic process"
install_on 2
expect_serving
running=$(containers 2)
machine 2 systemctl stop shoal
expect_match_within 30 'shoal traffic' machine 2 ps -e -o args=
expect_prints "$running" containers 2
expect_exit 0 ask 2
remove --remove

say "-- a daemon that has crashed, after an upgrade from a version that kept no record"
install_on 2
expect_serving
crash # a traffic process would be using the record
machine 2 sh -ec 'systemctl stop shoal; rm -r /run/shoal/sysctl; systemctl start shoal'
expect_within 30 machine 2 test -e /run/shoal/sysctl/ipv4:conf:all:forwarding
crash
machine 2 sh -ec 'mkdir -p /etc/firewalld/zones; : >/etc/firewalld/zones/shoal.xml'
before=$(sed -E '/\/all\//!s/accept_ra:1$/accept_ra:2/' <<<"$before") # not known to be Shoal's
# A bind mount has the device of the state directory, so only the table of mounts shows it.
machine 2 sh -ec 'cd /var/lib/shoal; mkdir mine volume; : >mine/data; mount --bind mine volume'
mv "$WORK/2/state/mine" "$WORK/2/mine"
run_command machine 2 dpkg --no-triggers --purge shoal
[ -e "$WORK/2/mine/data" ] || fail "the purge has deleted a user's files through a mount"
expect_match 'unmount.* /var/lib/shoal/volume'
machine 2 umount /var/lib/shoal/volume
remove --purge
expect_prints '' machine 2 sh -c 'ls -A /var/lib/shoal; find /etc/firewalld -name "shoal*"'

expect_prints "$arrived" arrivals
[ "$(jobs -r | wc -l)" = 2 ] || fail "the probes have not run to the end"
say ok
