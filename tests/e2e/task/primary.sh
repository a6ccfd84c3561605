#!/usr/bin/env bash
# A service's name and published port lead only to its one primary, and leave a former one.
# shellcheck disable=SC2016 # expanded in containers and other shells
set -eu
cd "$(dirname "$0")"
. ../lib_task.sh

pair_up
mkdir "$WORK/primary"
MOUNT="type=bind,source=$WORK/primary,target=/primary"
expect_exit 0 shoal 1 network create back
expect_exit 0 shoal 1 service create --name client --network back --constraint node.hostname==h1 \
    --mount "$MOUNT" --stop-signal KILL --update-monitor 100ms web:1 sleep 1000

# Who answers 10 requests; "7" if curl's connection is refused.
at_ports() { for i in $(seq 10); do ask $((i % 2 + 1)) || echo $?; done | sort -u | xargs; }
at_name() { shoal 1 exec client.1 sh -c 'for i in $(seq 10); do curl -sf -m 2 http://db/ || echo $?; done' | sort -u | xargs; }
names() { shoal 1 exec client.1 nslookup -type=a tasks.db | grep -c '^Name:'; }
expect_serving() {
    expect_match_within 30 "^$1\$" at_ports
    expect_match_within 30 "^$1\$" at_name
}
# HOST PORT FILE: keeps sending on one connection unless the file exists, and prints the echoes.
TALK='while [ -e "$2" ] || echo open; do sleep 0.1; done | busybox nc "$0" "$1"; echo closed'
expect_connections() { for way in name port1 port2; do expect_match_within 30 "^$1\$" tail -n 1 "$WORK/$way"; done; }

say "-- without a primary the tasks run and are found, but connections are refused"
expect_exit 0 shoal 1 service create --name db --mode global --network back -p 8080:80 -p 8082:82 \
    --env 'ME={{.Node.Hostname}}' --mount "$MOUNT" \
    --stop-signal KILL --update-monitor 100ms --primary-cmd 'test -e /primary/$ME' \
    web:1 sh -c 'echo $ME >/tmp/index.html; busybox nc -ll -p 82 -e cat & exec httpd -f -h /tmp'
expect_match_within 30 '^2$' names
expect_serving 7
expect_within 30 finds 1 no_primary

say "-- one primary, whose connections outlast a restart of its daemon"
touch "$WORK/primary/h2"
expect_serving h2
expect_match_within 30 'the primary is the task on h2' shoal 1 service why db
shoal 1 exec client.1 sh -c "$TALK" db 82 /primary/idle >"$WORK/name" &
for i in 1 2; do
    ip netns exec "$CLUSTER-client" timeout 200 sh -c "$TALK" "$(address $i)" 8082 "$WORK/primary/idle" >"$WORK/port$i" &
done
expect_connections open
worker_restart TERM
expect_serving h2
expect_connections open

say "-- a switchover resets them, also if they are idle meanwhile"
touch "$WORK/primary/idle"
mv "$WORK/primary/h2" "$WORK/primary/h1"
expect_serving h1
rm "$WORK/primary/idle"
expect_connections closed

say "-- two primaries get no connections"
touch "$WORK/primary/h2"
expect_serving 7
expect_within 30 finds 1 several_primaries

say "-- without the check all tasks serve"
expect_exit 0 shoal 1 service update --primary-cmd '' db
expect_serving 'h1 h2'
