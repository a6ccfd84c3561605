#!/usr/bin/env bash
# Published ports on real nodes, of both families: every host answers at its addresses of IPv4 and of
# IPv6 for a task on one of them, over TCP and UDP, and the task sees the client's own address. On the
# host itself localhost answers too. Ports in host mode answer where the task is, not at ::1.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq socat

answer() { # PROTOCOL NAMESPACE HOST:PORT: what the task says it sees
    echo who | ip netns exec "$CLUSTER-$2" timeout 3 socat -t 2 - "$1:$3" 2>/dev/null
}
sees() { # PROTOCOL NAMESPACE TARGET EXPECTED
    within 30 eval "[ \"\$(answer '$1' '$2' '$3')\" = '$4' ]" \
        || fail "$1 from $2 to $3: the task says '$(answer "$1" "$2" "$3")', not '$4'"
}
silent() { [ -z "$(answer "$1" client "$2")" ]; } # PROTOCOL TARGET
answers() { within 30 eval "[ -n \"\$(answer '$1' '$2' '$3')\" ]" || fail "$1 on $2 at $3: no answer"; }

# socat writes addresses of IPv6 in full; those of IPv4 come as mapped ones.
CLIENT4="[0000:0000:0000:0000:0000:ffff:0a63:0064]"
CLIENT6="[fd99:0000:0000:0000:0000:0000:0000:0064]"

# A server of one family of sockets for both; its answers to UDP come from an unbound address.
server() { # PROTOCOL
    # shellcheck disable=SC2016 # the container's shell expands it
    case $1 in
    tcp) echo 'exec socat TCP6-LISTEN:80,ipv6only=0,fork,reuseaddr SYSTEM:"echo \$SOCAT_PEERADDR"' ;;
    udp) echo 'exec socat UDP6-RECVFROM:80,ipv6only=0,fork,reuseaddr SYSTEM:"read x; echo \$SOCAT_PEERADDR"' ;;
    esac
}

cluster_up 3
for i in 1 2 3; do ip -n "$CLUSTER-$i" addr add "fd99::$i/64" dev eth0 nodad; done
ip -n "$CLUSTER-client" addr add fd99::64/64 dev eth0 nodad
make_image socat
cluster_join 1
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null || fail "import"
shoal 1 network inspect ingress | holds '.[0].EnableIPv6' >/dev/null || fail "ingress has no IPv6"

for protocol in tcp udp; do
    say "-- ingress mode, $protocol: one task on host 2, asked of every host"
    shoal 1 service create -d --name "in-$protocol" --constraint node.hostname==h2 \
        -p "8080:80/$protocol" web:1 sh -c "$(server $protocol)" >/dev/null || fail "service create"
    expect_running 1 "in-$protocol" 1
    for i in 1 2 3; do
        sees "$protocol" client "$(address "$i"):8080" "$CLIENT4"
        sees "${protocol}6" client "[fd99::$i]:8080" "$CLIENT6"
        answers "${protocol}4" "$i" "127.0.0.1:8080"
        answers "${protocol}6" "$i" "[::1]:8080"
    done
    say "-- host mode, $protocol"
    shoal 1 service create -d --name "at-$protocol" --constraint node.hostname==h3 \
        --publish "mode=host,published=8081,target=80,protocol=$protocol" \
        web:1 sh -c "$(server $protocol)" >/dev/null || fail "service create"
    expect_running 1 "at-$protocol" 1
    sees "$protocol" client "$(address 3):8081" "$CLIENT4"
    sees "${protocol}6" client "[fd99::3]:8081" "$CLIENT6"
    answers "${protocol}4" 3 127.0.0.1:8081
    expect_exit 0 api 3 GET /containers/json
    expect_json "[.[].Ports[] | select(.PublicPort == 8081 and .Type == \"$protocol\").IP] == [\"0.0.0.0\", \"::\"]"
    silent "$protocol" "$(address 1):8081" || fail "host mode answers where no task is"
done

say "-- the port answers on the task's host without its daemon, and after the daemon's return"
sees tcp6 client "[fd99::2]:8080" "$CLIENT6"
daemon_kill 2
sees tcp6 client "[fd99::2]:8080" "$CLIENT6"
answers tcp6 2 "[::1]:8080"
daemon_start 2
expect_ready 1 2
sees tcp6 client "[fd99::2]:8080" "$CLIENT6"
sees tcp6 client "[fd99::1]:8080" "$CLIENT6"

say "-- a removed service does not answer in either family"
shoal 1 service rm in-tcp in-udp at-tcp at-udp >/dev/null || fail "rm"
within 10 silent tcp "$(address 3):8080" || fail "port 8080 still answers"
within 10 silent tcp6 "[fd99::3]:8080" || fail "port 8080 still answers over IPv6"
say "-- servers that listen only on the address of their host name, with and without a network"
shoal 1 network create back >/dev/null || fail "network create"
# shellcheck disable=SC2016 # the container's shell expands it
named='bind=bind=$(busybox hostname -i),fork
    socat UDP-RECVFROM:80,$bind "SYSTEM:read x; echo \$SOCAT_PEERADDR" &
    exec socat TCP-LISTEN:80,$bind "SYSTEM:echo \$SOCAT_PEERADDR"'
create() { expect_exit 0 shoal 1 service create -d --constraint node.hostname==h2 --stop-signal KILL --name "$@"; }
create named --network back -p 8082:80 -p 8082:80/udp --publish mode=host,published=8083,target=80 web:1 sh -c "$named"
create alone --publish mode=host,published=8084,target=80 web:1 sh -c "$named"
create loopback -p 8085:80 web:1 socat TCP-LISTEN:80,bind=127.0.0.1 -
create elsewhere -p 8086:80 web:1 socat TCP-LISTEN:3000 -
for service in named alone loopback elsewhere; do expect_running 1 $service 1; done
for target in 1:8082 2:8082 2:8083 2:8084; do sees tcp client "$(address "${target%:*}"):${target#*:}" "$(address 100)"; done
for i in 1 2; do sees udp client "$(address $i):8082" "$(address 100)"; done

say "-- servers that no published port reaches are named"
expect_match_within 30 'port_misdirected .*port 80 only at 127.0.0.1' shoal 1 service why loopback
expect_match_within 30 'port_misdirected .*leads to port 80, but its program listens on port 3000' shoal 1 service why elsewhere
expect_absent port_misdirected shoal 1 service why named
expect_match_within 30 'service loopback on node h2: its program listens on port 80 only' shoal 1 doctor
expect_success 'publish port 3000 instead' shoal 1 doctor
expect_absent 'service (named|alone)' shoal 1 doctor

say "-- one node's port balances over the tasks of all nodes, unless the service prefers local ones"
# shellcheck disable=SC2016 # the container's shell expands it
expect_exit 0 shoal 1 service create -d --name spread --mode global --network back -p 8087:80 --stop-signal KILL \
    --env 'NODE={{.Node.Hostname}}' web:1 socat TCP-LISTEN:80,fork 'SYSTEM:echo $NODE $SOCAT_PEERADDR'
expect_running 1 spread 3
tasks=$(rows 1 spread | sort)
# shellcheck disable=SC2016
FORTY='for i in $(seq 40); do socat -u TCP:$0 -; done'
by_port() { host client sh -c "$FORTY" "$(address 3):8087" | sort -u | xargs; }
by_name() { shoal 1 exec "$(sed -n 's/ h3$//p' <<<"$tasks")" sh -c "$FORTY" spread:80 | cut -d ' ' -f 1 | sort -u | xargs; }
expect_match_within 30 "^h1 $(address 100) h2 $(address 100) h3 $(address 100)$" by_port
expect_exit 0 shoal 1 service update --prefer-local spread
expect_match_within 30 "^h3 $(address 100)$" by_port
expect_match_within 30 '^h3$' by_name
expect_exit 0 shoal 1 service update --prefer-local=false spread
expect_match_within 30 '^h1 .* h2 .* h3 ' by_port
expect_match_within 30 '^h1 h2 h3$' by_name
expect_prints "$tasks" eval 'rows 1 spread | sort'

say "-- a stopped daemon cannot follow the other nodes' tasks, so its port prefers local ones"
daemon_stop 3
expect_match_within 30 "^h3 $(address 100)$" by_port
say "ok"
