# shellcheck shell=bash
# An ACME server on the client's host. Source it after lib_cluster.sh; its files go to the current folder, which must be $WORK.

ACME=10.99.0.100

certificate() { # FILE ALTERNATIVE-NAME
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" \
        -addext "subjectAltName=$2" -keyout "$1.key" -out "$1.crt" 2>/dev/null
}

# acme_start ADDRESS: all names lead there. acme.crt is the server's own certificate, trusted.crt the root of those that it issues.
acme_start() {
    certificate acme IP:$ACME
    mkdir acme
    jq -n --arg at $ACME '{pebble: {listenAddress: "\($at):14000", managementListenAddress: "\($at):15000",
        certificate: "acme.crt", privateKey: "acme.key", httpPort: 80, tlsPort: 443}}' >pebble.json
    host client pebble-challtestsrv -defaultIPv4 "$1" -defaultIPv6 '' -dns01 127.0.0.1:8053 \
        -management 127.0.0.1:8055 -http01 '' -https01 '' -tlsalpn01 '' >/dev/null 2>&1 &
    host client env -i PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=0 "$(command -v pebble)" \
        -config "$WORK/pebble.json" -dnsserver 127.0.0.1:8053 >acme/log 2>&1 &
    within 60 host client curl -sf --noproxy '*' --cacert acme.crt -o trusted.crt https://$ACME:15000/roots/0 || fail "pebble"
}
