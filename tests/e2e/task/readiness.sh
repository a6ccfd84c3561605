#!/usr/bin/env bash
# A task that is not ready leaves names, virtual IPs and published ports, keeps running, and returns.
# shellcheck disable=SC2016 # expanded in containers
set -eu
cd "$(dirname "$0")"
. ../lib_task.sh

pair_up
mkdir "$WORK/ready"
touch "$WORK/ready/old-h1"
expect_exit 0 shoal 1 network create back
expect_exit 0 shoal 1 service create --name client --network back --constraint node.hostname==h1 web:1 sleep 1000

# Who answers 20 requests; "lost" for a failure.
at_ports() { for i in $(seq 20); do ask $((i % 2 + 1)) || echo lost; done | sort -u | xargs; }
at_vip() { shoal 1 exec client.1 sh -c 'for i in $(seq 20); do curl -sf -m 2 http://web/ || echo lost; done' | sort -u | xargs; }
names() { shoal 1 exec client.1 nslookup -type=a tasks.web | grep -c '^Name:'; }
expect_serving() { # NAME..
    expect_match_within 30 "^$*\$" at_ports
    expect_match_within 30 "^$*\$" at_vip
    expect_match_within 30 "^$#\$" names
}

say "-- a task is starting until it is ready"
expect_exit 0 shoal 1 service create -d --name web --mode global --network back -p 8080:80 \
    --env 'ME=old-{{.Node.Hostname}}' --mount "type=bind,source=$WORK/ready,target=/ready,readonly" \
    --stop-signal KILL --update-order start-first --update-monitor 100ms \
    --ready-cmd 'cat /ready/$ME' --ready-interval 200ms --ready-timeout 20s \
    web:1 sh -c 'echo $ME >/tmp/index.html; exec httpd -f -h /tmp'
expect_match_within 30 'on h2, but receives no connections: readiness check fails: .*old-h2' shoal 1 service why web
expect_running 1 web 1
touch "$WORK/ready/old-h2"
expect_serving old-h1 old-h2
before=$(containers 2)

say "-- it leaves, stays out over a restart of its daemon, and returns"
rm "$WORK/ready/old-h2"
expect_serving old-h1
expect_match_within 30 'Running.*readiness check fails' docker service ps --no-trunc web
worker_restart KILL
expect_serving old-h1
touch "$WORK/ready/old-h2"
expect_serving old-h1 old-h2
[ "$(containers 2)" = "$before" ] || fail "its container was replaced"

say "-- an update by Docker's client keeps the check, and waits for it"
expect_exit 0 docker service update -d --env-add 'ME=new-{{.Node.Hostname}}' web
expect_match_within 30 'readiness check fails: .*new-h' shoal 1 service why web
expect_serving old-h1 old-h2
touch "$WORK/ready/new-h1" "$WORK/ready/new-h2"
expect_serving new-h1 new-h2

say "-- a check without a shell, and none"
expect_exit 0 shoal 1 service update --ready-cmd '["cat", "/tmp/index.html"]' web
expect_exit 0 shoal 1 service update -d --ready-cmd '' web
expect_exit 0 docker service inspect web
expect_json '.[0].Spec.TaskTemplate.ContainerSpec.Labels | length == 0'
