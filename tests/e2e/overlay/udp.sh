#!/usr/bin/env bash
# A UDP sender that keeps its port, as routers do for syslog: it reaches a service that starts after it, and
# the next task when the first one is replaced.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
need jq socat conntrack

task() { rows 1 log | head -n 1 | cut -d ' ' -f 1; }
receives() { [ -n "$(task)" ] && shoal 1 exec "$(task)" sh -c 'test -s /got'; }
sends() { host 1 conntrack -L -p udp --orig-port-src 5514 2>/dev/null | grep -q .; }

cluster_up 1
make_image socat
cluster_join 1
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null
(while [ -d "$WORK" ]; do echo line; sleep 0.2; done) |
    ip netns exec "$CLUSTER-client" socat -u - "UDP-SENDTO:$(address 1):514,sourceport=5514" &
within 30 sends || fail "the sender's flow is not known to the host"
shoal 1 service create -d --name log -p 514:514/udp web:1 \
    socat -u UDP-RECV:514 CREATE:/got >/dev/null || fail "service create"
within 20 running 1 log 1 || fail "the service does not run"
within 10 receives || fail "the sender does not reach the service that started after it"
first=$(task)
shoal 1 service update -d --force log >/dev/null || fail "service update"
is_replaced() { [ -n "$(task)" ] && [ "$(task)" != "$first" ]; }
within 40 is_replaced || fail "the task is not replaced"
within 10 receives || fail "the sender does not reach the next task"
say ok
