#!/usr/bin/env bash
# Setting up machines that have firewalls and equal host names, or that were nodes before.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_machines.sh
. ../lib_setup.sh
need iptables dbus-daemon
. ../lib_overlay_firewalls.sh
setup_up 3

unpack() { # I PACKAGE..
    local name
    packages_fetch "${@:2}"
    for name in "${@:2}"; do
        machine "$1" tar -x --keep-directory-symlink -C / <"$DEBS/$name.tar"
    done
}
user() { laptop env SHOAL_RELEASES=/tmp shoal "$@"; }
names() { shoal 1 node ls --format json | jq -r .HOSTNAME | sort | xargs; }
has_logged_out() { ! laptop pgrep -r S,R -x ssh && ! laptop sh -c 'ls -d /tmp/shoal-ssh.*'; }

for i in 1 2 3; do machine $i hostname debian; done
for i in 1 3; do
    unpack $i ufw
    expect_exit 0 machine $i sh -ec 'mkdir -p /etc/ufw/applications.d; cp /usr/share/ufw/iptables/* /usr/share/ufw/ufw.conf /etc/ufw
        sed -i "/^IPT_SYSCTL/d" /etc/default/ufw; ufw logging off; ufw allow 22/tcp; ufw default reject; ufw --force enable'
done
unpack 2 firewalld python3-firewall python3-nftables python3-cap-ng libnm0 gir1.2-nm-1.0
firewalld_bus 2
machine 2 systemd-run --unit=bus dbus-daemon --config-file=/run/bus.conf --nofork --nopidfile
expect_within 30 machine 2 test -S /run/dbus/system_bus_socket
machine 2 systemd-run --unit=firewalld /usr/bin/python3 /usr/sbin/firewalld --nofork --nopid
expect_within 60 machine 2 firewall-cmd --state

say "-- the cluster's port is opened, a clone gets a name, and each command logs in once"
expect_success 'h1: ufw: opened port 2377, TCP and UDP, on eth0' user init root@h1
expect_success 'h2: firewalld: opened port 2377' user node add --manager admin@h2
expect_match 'naming the node h2'
expect_prints '2 1' logins 1 2
expect_prints '2377/tcp 2377/udp' machine 2 firewall-cmd --permanent --zone=public --list-ports
expect_within 30 has_logged_out

say "-- behind a closed firewall a manager is not ready"
machine_wrap 3 ufw '[ "$1" = status ] && exec /usr/sbin/ufw status'
expect_error 'h3: cannot open port 2377 in ufw' user node add --manager root@h3
machine_unwrap 3 ufw
expect_prints 'debian h2' names
expect_error "h3: .*h1 cannot connect to it at $(address 3):2377" user node add --manager --keep-firewall root@h3
! grep -q 'ready as' <<<"$OUT" || unexpected "calls it ready"
expect_exit 0 machine 3 ufw allow from "$(address 1)" to any port 2377
expect_error 'h3: .*h2.sudo cannot connect' user node add root@h3
expect_exit 0 machine 3 ufw allow from "$(address 2)" to any port 2377
expect_success 'h3: ready as a manager' user node add root@h3
expect_prints 'debian h2 h3' names

say "-- another spelling is not another manager"
expect_exit 0 user node add "root@$(address 3)"
expect_absent "$(address 3)" user cluster show -q

say "-- a node that has only its data left returns"
before=$(shoal 1 node ls -q | sort)
expect_exit 0 machine 3 dpkg --no-triggers --remove shoal
expect_success 'h3: ready as a manager' user node add root@h3
[ "$(shoal 1 node ls -q | sort)" = "$before" ] || fail "it is another node"

say "-- a wiped one is added after the advice was followed; its administrator's rules are not widened"
expect_exit 0 machine 3 dpkg --no-triggers --purge shoal
expect_error 'the cluster has a node h3' user node add --manager root@h3
advice=$(cut -s -d '`' -f 2 <<<"$ERR")
expect_bare 3
expect_exit 0 laptop sh -ec "$advice"
expect_absent opened user node add --manager root@h3
expect_prints 'debian h2 h3' names

say "-- an ambiguous name lists its nodes"
machine 3 sh -c 'rm /etc/shoal/daemon.conf; systemctl restart shoal'
expect_match_within 60 'debian debian' names
expect_error "ambiguous.* [0-9a-z]{25} at $(address 3)" user node inspect debian
expect_match "at $(address 1)"

say "-- the user's own sharing of logins is kept"
laptop sh -c 'printf "%s\n" "ControlMaster auto" "ControlPath ~/%C" "ControlPersist 10m" >.ssh/config'
expect_exit 0 laptop ssh root@h1 true
before=$(logins 1)
expect_exit 0 user --host ssh://root@h1 node ls
expect_prints "$before" logins 1
say "machines that are lived in became a cluster"
