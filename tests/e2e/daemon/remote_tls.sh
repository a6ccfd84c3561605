#!/usr/bin/env bash
# The API over TLS: off by default, only for clients with a valid certificate, and complete.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_remote.sh
need jq ss openssl
cluster_up 1
prints_no . host 1 ss -Hlt || fail "a daemon without options listens on TCP"
cluster_join 1
make_image

certificate() { # NAME [OPTION..]
    mkdir "$WORK/$1"
    openssl req -config /dev/null -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj "/CN=$1" \
        -keyout "$WORK/$1/key.pem" -out "$WORK/$1/cert.pem" "${@:2}" 2>/dev/null
    cp "$WORK/ca/cert.pem" "$WORK/$1/ca.pem"
}
by_ca=(-CA "$WORK/ca/cert.pem" -CAkey "$WORK/ca/key.pem")
certificate ca -addext basicConstraints=critical,CA:true
certificate node "${by_ca[@]}" -addext extendedKeyUsage=serverAuth -addext "subjectAltName=IP:$(address 1)"
for name in alice revoked; do certificate $name "${by_ca[@]}" -addext extendedKeyUsage=clientAuth; done
certificate foreign -addext extendedKeyUsage=clientAuth
: >"$WORK/ca/index"
printf '[ca]\ndatabase=%s\n' "$WORK/ca/index" >"$WORK/ca/config"
ca() { openssl ca -config "$WORK/ca/config" -name ca -md sha256 -cert "$WORK/ca/cert.pem" -keyfile "$WORK/ca/key.pem" "$@"; }
expect_exit 0 ca -revoke "$WORK/revoked/cert.pem"
expect_exit 0 ca -gencrl -crldays 1 -out "$WORK/node/crl.pem"

other_daemon() {
    host client timeout 30 "$SHOAL" daemon --state-dir "$WORK/other/state" --run-dir "$WORK/other/run" \
        --cgroup-parent "/$GROUP/other" "$@"
}
say "-- a daemon does not start with half a configuration"
expect_error "cannot load $WORK/absent/ca.pem: No such" other_daemon --tls-listen 127.0.0.1:2376 --tls-dir "$WORK/absent"
expect_error 'must be an IP address and a port' other_daemon --tls-listen 2376 --tls-dir "$WORK/node"
expect_error 'must be used with --tls-listen' other_daemon --tls-dir "$WORK/node"

daemon_stop 1
daemon_start 1 --tls-listen 0.0.0.0:2376 --tls-dir "$WORK/node"
expect_ready 1 1
WHO=alice AT=$(address 1):2376
by_shoal() { SHOAL_CERT_PATH=$WORK/$WHO host client "$SHOAL" --host "tcp://$AT" "$@"; }
by_docker() { DOCKER_CERT_PATH=$WORK/$WHO host client docker --tlsverify -H "tcp://$AT" "$@"; }
by_curl() { host client curl -sSf -m 30 --noproxy '*' --cacert "$WORK/ca/cert.pem" "$@"; }
expect_refused() { # CAUSE COMMAND..
    expect_error . "${@:2}"
    within 30 grep -q "refused a TLS connection from 10.99.0.100:.*$1" "$WORK/1/log" || fail "not refused for: $1"
}

expect_remote_works by_shoal
expect_exit 0 by_curl --tls-max 1.2 --cert "$WORK/alice/cert.pem" --key "$WORK/alice/key.pem" "https://$AT/_ping"
grep -q 'audit: POST /containers/create user="cert:/CN=alice" from=10.99.0.100:.* status=201 name=by_shoal' \
    "$WORK/1/log" || fail "the audit log does not name the certificate"

say "-- both sides check certificates"
expect_refused 'did not return a certificate' by_curl "https://$AT/_ping"
expect_refused 'http request' by_curl "http://$AT/_ping"
WHO=foreign expect_refused 'self-signed' by_shoal version
WHO=revoked expect_refused 'revoked' by_shoal version
WHO=node expect_refused 'purpose' by_shoal version
WHO=absent expect_error 'set SHOAL_CERT_PATH' by_shoal version
host 1 ip addr add "$(address 50)/24" dev eth0
AT=$(address 50) expect_error 'IP address mismatch' by_shoal version

say "-- silent connections keep no client out"
expect_exit 0 host client bash -c "for i in {1..100}; do exec {fd}<>/dev/tcp/$(address 1)/2376; done
    SHOAL_CERT_PATH=$WORK/alice $SHOAL --host tcp://$AT version"

if command -v docker >/dev/null; then expect_remote_works by_docker; else say "skipped with the stock client: docker is not installed"; fi
! grep 'WARN api' "$WORK/1/log" | grep -i 'option' || fail "the HTTP server complains about its sockets"

say "-- the daemon stops while clients are connected; the web page connects again"
by_shoal ui >"$WORK/url" 2>/dev/null &
within 30 test -s "$WORK/url" || fail "shoal ui prints no URL"
expect_exit 0 by_curl "$(cat "$WORK/url")overview"
by_shoal logs -f by_shoal >"$WORK/followed" 2>&1 &
within 30 grep -q '^up$' "$WORK/followed" || fail "logs -f prints nothing"
daemon_stop 1
within 30 ended $! || fail "the client still waits"
! grep 'still pending' "$WORK/1/log" || fail "the daemon waited for the client"
expect_error 502 by_curl "$(cat "$WORK/url")overview"
daemon_start 1 --tls-listen 0.0.0.0:2376 --tls-dir "$WORK/node"
expect_ready 1 1
expect_exit 0 by_curl "$(cat "$WORK/url")overview"
say "the API works over TLS"
