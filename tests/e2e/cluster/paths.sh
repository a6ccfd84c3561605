#!/usr/bin/env bash
# Two workers lose one way to each other after the other. Their containers stay connected as long as there is
# one, no relay sees plain text, and when there is none the cluster says so.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
need jq python3
cluster_up 3
make_image
cluster_join 1
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null
shoal 1 network create back >/dev/null
shoal 1 service create -d --name web --mode global --constraint node.role==worker --network back \
    --hostname '{{.Node.Hostname}}' --stop-grace-period 0s web:1 sh -c "$(web_server confidential)" >/dev/null
expect_running 1 web 2
tasks=$(rows 1 web | sort)

drop() { host sw nft add rule bridge provider f "$@" drop; }
drop_pair() { drop ip saddr 10.99.0.2 ip daddr 10.99.0.3; drop ip saddr 10.99.0.3 ip daddr 10.99.0.2; }
paths() { shoal 1 node paths --format json | jq -r '[.FROM, .TO, .ROUTE, .VIA] | join(" ")'; }
in_h2() { shoal 2 exec "$(shoal 2 ps --format json | jq -r .ID)" sh -c "$1" </dev/null; }
# Many flows, so that all data-path threads have some; each asks for a large header too.
all_answered() {
    in_h2 "curl -sf -m 20 -Z -H 'X: $(printf '%03000d' 0)' 'http://web/?[1-32]'" >"$WORK/answers" &&
        [ "$(grep -c confidential "$WORK/answers")" = 32 ] && grep -q h3 "$WORK/answers"
}
expect_route() { # ROUTE AND VIA
    in_h2 'curl -s -m 1 -Z "http://web/?[1-4]"' >/dev/null 2>&1 || true # a path in use is checked more often
    expect_match_within 90 "^h2 h3 $1" paths
    expect_match_within 90 "^h3 h2 ${1%% *}" paths
    expect_within 30 all_answered
}
host sw nft 'add table bridge provider; add chain bridge provider f { type filter hook forward priority 0; }'

say "-- of the two ports for data, either is enough"
drop udp dport 2377
expect_route 'direct 10.99.0.3:7947'
host sw nft flush chain bridge provider f
drop udp dport != 2377
expect_route 'direct 10.99.0.3:2377'

say "-- the pair is cut: a relay, which sees no plain text"
host 1 python3 -u -c '
import socket, sys
wire = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))
wire.bind(("eth0", 3))
while True:
    sys.stdout.buffer.write(wire.recv(70000))' >"$WORK/capture" &
drop_pair
expect_route 'relay h1'
expect_success '^shoal_relayed_bytes_total [0-9]{5}' api 1 GET /metrics

say "-- no UDP at all: TCP"
drop meta l4proto udp
expect_route tcp
expect_success '^note: node h2: its containers reach those of h. only over TCP' shoal 1 doctor
[ "$(stat -c %s "$WORK/capture")" -gt 50000 ] || fail "the capture has missed the traffic"
! grep -aq 'confidential\|HTTP/1\|00000000000000' "$WORK/capture" || fail "the relay has seen plain text"

say "-- the only relay opts out: an error, and the virtual IP avoids the other node"
daemon_restart 1 KILL --relay-limit 0
expect_match_within 90 '^error: node h2: its containers cannot reach those of h3' shoal 1 doctor
expect_exit 1 shoal 2 doctor
expect_match_within 30 'h2 .*paths missing' shoal 1 node ls
expect_success '"Healthy":false' api 1 GET /health
expect_success '^shoal_nodes_without_path 1' api 2 GET /metrics
expect_success '^h2 h3 none' paths
expect_prints 16 in_h2 'curl -sf -m 20 -Z "http://web/?[1-16]" 2>/dev/null | sed -n /h2/p | sed -n \$='

say "-- all is open again"
host sw nft flush chain bridge provider f
expect_route direct
expect_within 30 shoal 1 doctor
[ "$(rows 1 web | sort)" = "$tasks" ] || fail "tasks have moved: $(shoal 1 service ps web)"
