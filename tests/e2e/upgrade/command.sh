#!/usr/bin/env bash
# `shoal upgrade` on machines with real packages: what it refuses, a package whose daemon exits, and an
# upgrade under load that loses no request, restarts no container, and names the node that is down.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_machines.sh
. ../lib_maintenance.sh

NEW=8${VERSION:1} BROKEN=9${VERSION:1} FLOATING=10.99.0.50
version_on() { shoal "$1" node inspect "h$2" | jq -r '.[0].Description.Engine.EngineVersion'; } # MANAGER HOST
daemons() { for i; do machine "$i" systemctl show -p MainPID --value shoal.service; done; }    # HOST..
all_containers() { for i in 1 2 3 4; do containers "$i"; done; }
ask_all() { host client curl -sf --fail-early -m 20 "http://$(address "[1-4]"):8080/" "http://$FLOATING:8080/"; }

packaged_cluster_up 5
make_package "$NEW"
printf '#!/bin/sh\nexit 1\n' >"$WORK/exits"
make_package "$BROKEN" "$WORK/exits"
ip -n "$CLUSTER-5" link set eth0 down
expect_within 60 node_is 1 5 down
expect_exit 0 shoal 1 service create --detach --name web --replicas 4 --publish 8080:80 web:1 sh -c "$(web_server hello)"
expect_running 1 web 4
expect_success 'held by' shoal 1 address create public $FLOATING
expect_within 60 ask_all
before=$(all_containers) managers=$(daemons 1 2 3)

say "-- refusals"
cp "$(package_of "$BROKEN")" "$(package_of 0.0.1)"
expect_error "version 0.0.1 is older than $VERSION" shoal 1 upgrade "$(package_of 0.0.1)"
cp "$(package_of "$BROKEN")" "$WORK/shoal_$NEW~other1_amd64.deb"
expect_error "no node was changed: h[1-4]: .*$SYSTEM" shoal 1 upgrade "$WORK/shoal_$NEW~other1_amd64.deb"
(cd "$WORK" && sha256sum exits | sed "s/exits/$(basename "$(package_of "$NEW")")/" >SHA256SUMS)
expect_error "does not match SHA256SUMS" shoal 1 upgrade "$(package_of "$NEW")" "$WORK/SHA256SUMS"
expect_exit 0 api 1 POST "/maintenance/files/$(basename "$(package_of "$NEW")")?digest=sha256:00" bytes
expect_match "has arrived with another digest"
machine 2 sh -c 'mkdir -p /etc/shoal && echo "data-port = 79470" >/etc/shoal/daemon.conf'
expect_error "h2: its daemon would not start again: .*daemon.conf:1: data-port" shoal 1 upgrade "$(package_of "$NEW")"
machine 2 rm /etc/shoal/daemon.conf

LOAD_PAUSE=0.1 load_start web ask_all

say "-- a package whose daemon exits"
expect_error "has stopped: h4: .*gone back to its previous version" shoal 2 upgrade "$(package_of "$BROKEN")"
expect_prints "$VERSION~$SYSTEM" machine 4 dpkg-query -W -f '${Version}' shoal
expect_prints "$managers" daemons 1 2 3
expect_ready 1 4

say "-- an upgrade whose client goes away, and then talks to the leader"
first_leader=$(leader 1)
"$SHOAL" --socket "$WORK/2/run/shoal.sock" upgrade "$(package_of "$NEW")" >"$WORK/first" 2>&1 &
client=$!
expect_within 60 grep -q '^asking\|^h4: ' "$WORK/first"
kill "$client"
expect_error "an upgrade is in progress" shoal 1 node reboot --all
expect_error "incomplete: these nodes were skipped: h5" shoal "$first_leader" upgrade
expect_match "^h5: skipped: the node is down"
for i in 1 2 3 4; do expect_prints "$NEW" version_on 1 "$i"; done
# By the time at which each has saved its previous version.
order=$(stat -c '%.Y %n' "$WORK"/[1-4]/state/upgrade/job/saved | sort -n | sed 's|.*/\([1-4]\)/state/.*|\1|' | paste -sd ' ')
[ "${order%% *}" = 4 ] || fail "the order was $order"

read -r good bad < <(load_stop web)
[ "$good" -gt 0 ] && [ "$bad" = 0 ] || fail "$bad of $((good + bad)) rounds of requests have failed"
expect_prints "$before" all_containers

say "-- a second run catches up"
ip -n "$CLUSTER-5" link set eth0 up
expect_within 90 node_is 1 5 ready
expect_success "^all nodes run $NEW" shoal 3 upgrade "$(package_of "$NEW")"
expect_prints 5 hosts_in_phase 'done'
expect_prints "$NEW" version_on 1 5

say "-- the last run is not taken for the present state"
expect_success "^all nodes run $NEW" shoal 1 upgrade
expect_match_within 60 "^${NEW%.*}\$" cat "$WORK/5/state/format"
expect_exit 0 machine 5 systemctl stop shoal.service
rm "$WORK/5/state/format" # or the earlier version would not start
expect_exit 0 install_package 5 "$VERSION"
expect_match_within 90 "^$VERSION\$" version_on 1 5
expect_error "^h5: runs $VERSION" shoal 1 upgrade
say "ok: $good rounds of requests"
