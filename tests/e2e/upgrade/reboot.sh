#!/usr/bin/env bash
# `shoal node reboot --all` on machines that only pretend to reboot, and the nodes that must not.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_machines.sh
. ../lib_maintenance.sh

boot_of() { machine "$1" cat /proc/sys/kernel/random/boot_id; }
availabilities() { shoal 1 node ls --format json | jq -r '.HOSTNAME + " " + .AVAILABILITY' | sort | paste -sd ' '; }

packaged_cluster_up 4
machine 4 sh -c 'mkdir -p /etc/shoal && echo "no-cluster-reboot = true" >/etc/shoal/daemon.conf && systemctl restart shoal'
expect_exit 0 shoal 1 node update --availability pause h3
expect_exit 0 shoal 1 service create --detach --name web --replicas 2 --stop-grace-period 1s web:1 sh -c "$(web_server hello)"
expect_running 1 web 2
boots=()
for i in 1 2 3 4; do boots[i]=$(boot_of "$i"); done
machine_put laptop "$WORK/package-$VERSION/usr/bin/shoal" /usr/bin/shoal
expect_exit 0 laptop shoal init ssh://root@h1
expect_exit 0 laptop shoal node add --manager ssh://root@h2 ssh://root@h3

say "-- all nodes, but one has opted out; the client follows over SSH while its managers reboot"
expect_error "incomplete: these nodes were skipped: h4" laptop shoal node reboot --all
expect_match "^h4: skipped: its daemon has the option no-cluster-reboot"
expect_match_within 30 '^warning: the last reboot has ended with 3 of 4 nodes done' shoal 1 doctor
for i in 1 2 3; do [ "$(boot_of "$i")" != "${boots[i]}" ] || fail "h$i has not rebooted"; done
expect_prints "${boots[4]}" boot_of 4
expect_prints "h1 active h2 active h3 pause h4 active" availabilities
expect_running 1 web 2

say "-- the majority"
expect_exit 0 shoal 1 node demote h3
expect_error "no majority of its 2 managers.*--force" shoal 1 node reboot h2

say "-- a daemon that is not the machine's service"
machine 4 sh -c 'rm /etc/shoal/daemon.conf && systemctl stop shoal'
machine 4 systemd-run /usr/bin/shoal daemon --cgroup-parent "/$GROUP/h4"
expect_within 60 shoal 4 version
expect_ready 1 4
expect_error "no node was changed: h4: its daemon does not run as systemd's shoal.service" shoal 1 node reboot h4
expect_prints "${boots[4]}" boot_of 4
say ok
