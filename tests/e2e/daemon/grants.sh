#!/usr/bin/env bash
# Grants for tokens and certificates on a leader, a follower and a worker. Without the managers' word a
# node refuses them.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_remote.sh
need jq openssl
cluster_up 0
cd "$WORK"

say "-- certificates, before there is a daemon"
expect_success 'Created a CA in ca' shoal 1 access cert nodes --node "$(address 1)" --node "$(address 2)" --node "$(address 3)"
expect_exit 0 shoal 1 access cert root --no-grant
expect_error 'File exists' shoal 1 access cert root --no-grant
expect_error 'cannot connect' shoal 1 access cert early --role read
[ ! -e early ] || fail "a certificate without its grant was kept"
expect_prints 600 stat -c %a root/key.pem
HOSTS=3
echo "$GUARD $CLUSTER $HOSTS" >"$WORK/owner"
for i in 1 2 3; do
    wire $i "$(address $i)"
    daemon_start $i --tls-listen 0.0.0.0:2376 --tls-dir "$WORK/nodes" --tls-allow-tokens
done
cluster_join 2
make_small_image

by() { SHOAL_CERT_PATH=$WORK/$1 host client "$SHOAL" --host "tcp://$(address "$2"):2376" "${@:3}"; } # CERTIFICATE HOST ARGUMENT..
with() { SHOAL_ACCESS_TOKEN=$1 by guest "${@:2}"; }                                                  # TOKEN HOST ARGUMENT..
mkdir guest docker
cp ca/cert.pem guest/ca.pem
expect_exit 0 shoal 2 access cert alice --role read
expect_exit 0 shoal 1 access cert bob --role admin
CI=$(shoal 1 access grant ci --role admin --token)
PROXY=$(shoal 1 access grant proxy --role discover --token)
expect_success 'alice +read +certificate +20' shoal 1 access ls
expect_absent "$CI" api 1 GET /access/grants

say "-- each has its role, on every node"
for i in 1 2 3; do
    expect_exit 0 by alice $i log-level
    expect_error 'needs the role admin, and this client has the role read' by alice $i log-level info
    expect_exit 0 with "$PROXY" $i ps
    expect_error 'needs the role read' with "$PROXY" $i log-level
    expect_error 'needs a client certificate' host client curl -s --fail-with-body --noproxy '*' --cacert guest/ca.pem "https://$(address $i):2376/_ping"
done
expect_error 'this token has no grant' with "shoal_$(printf %064d 0)" 3 ps
expect_error 'is not a token' with "${CI%?}" 3 ps
expect_error . by nodes 1 ps
expect_error 'only the role admin sees join tokens' by alice 1 token worker -q
expect_exit 0 with "$CI" 2 network create back
expect_exit 0 by bob 3 image import "$WORK/image.tar" plain:1
expect_exit 0 by bob 3 container run -d --network none --name idle plain:1 sleep 600
grep -q 'audit: POST /networks/create user=grant:ci .*status=201' "$WORK/2/log" || fail "the audit log does not name the grant"
grep -q 'audit: POST /log-level user=grant:alice .*status=403' "$WORK/3/log" || fail "the audit log lacks a refusal"
if command -v docker >/dev/null; then
    by_docker() { DOCKER_CERT_PATH=$WORK/$1 host client docker --tlsverify -H "tcp://$(address "$2"):2376" "${@:3}"; }
    expect_success h3 by_docker alice 2 node ls
    echo "{\"HttpHeaders\": {\"Authorization\": \"Bearer $CI\"}}" >docker/config.json
    expect_prints input by_docker guest 3 exec -i idle cat <<<input
fi

say "-- a certificate with a grant is nothing to a program that does not know grants, and the other kind takes none"
expect_error 'unhandled critical extension' openssl verify -CAfile ca/cert.pem bob/cert.pem
expect_exit 0 openssl verify -CAfile ca/cert.pem -purpose sslclient root/cert.pem
expect_error 'a grant cannot change that' shoal 1 access grant root --role read --cert root/cert.pem

declare -A STREAM
follow() { # NAME COMMAND..: until it has printed a line
    "${@:2}" >"$1.out" 2>&1 &
    STREAM[$1]=$!
    expect_within 30 test -s "$1.out"
    ! grep '^shoal:' "$1.out" || fail "the stream $1 was refused"
}
expect_cut() { # NAME..
    local name from
    from=$(milliseconds)
    for name; do within 30 ended "${STREAM[$name]}" || fail "the stream $name goes on"; done
    say "$* ended after $(($(milliseconds) - from)) ms"
}

say "-- a revocation ends streams and commands on every node"
for i in 1 2 3; do follow alice$i by alice $i events --since 1; done
follow command with "$CI" 3 exec idle sh -c 'echo up; exec sleep 600'
follow root by root 3 events --since 1
expect_exit 0 shoal 2 access revoke alice ci
expect_cut alice1 alice2 alice3 command
for i in 1 2 3; do expect_error 'this certificate has no grant' by alice $i ps; done
# After a refused ping, Docker's client asks in its own version, which may be too new.
too_new() { host client curl -s --noproxy '*' --cacert guest/ca.pem "$@" "https://$(address 3):2376/v1.99/info"; }
expect_success 'this certificate has no grant' too_new --cert alice/cert.pem --key alice/key.pem
expect_success 'needs a client certificate' too_new
expect_success 'is too new' too_new --cert bob/cert.pem --key bob/key.pem
expect_exit 0 shoal 1 access grant alice --role discover --cert alice/cert.pem
expect_error 'this client has the role discover' by alice 3 log-level

say "-- so does its expiry"
BRIEF=$(shoal 1 access grant brief --role read --token --expires 2s)
with "$BRIEF" 3 events >/dev/null 2>&1 &
STREAM[brief]=$!
expect_cut brief
expect_match_within 30 'has no grant' with "$BRIEF" 3 ps
expect_success 'brief +read +token +expired' shoal 1 access ls

say "-- without a leader only the admins that need no grant are served"
expect_exit 0 shoal 1 backup "$WORK/backup"
shoal 1 backup-key >key
follow manager by bob 1 events --since 1
follow worker by bob 3 events --since 1
daemon_kill 2
expect_cut manager worker
expect_error 'cannot check the grant' by bob 1 ps
expect_error 'cannot check the grant' by bob 3 ps
expect_exit 0 by root 1 ps
! ended "${STREAM[root]}" || fail "the stream of an admin without a grant was cut"

say "-- a backup has the grants, and a node outside the cluster has none"
expect_exit 0 shoal 1 leave --force
expect_error 'has no grant' by bob 1 ps
expect_exit 0 shoal 1 restore --yes --advertise-addr "$(address 1)" "$WORK/backup" <key
expect_match_within 30 '^proxy +discover.*suspended' shoal 1 access ls
expect_error 'has no grant' by bob 1 access ls
expect_exit 0 shoal 1 access resume bob
expect_match_within 30 '^proxy +discover' by bob 1 access ls
say "grants work"
