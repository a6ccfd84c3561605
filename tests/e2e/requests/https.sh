#!/usr/bin/env bash
# --publish-host: two proxies get certificates from a local ACME server, whose challenges arrive at a node
# without a proxy; routes follow the labels; provided certificates.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq docker openssl caddy pebble pebble-challtestsrv
export DOCKER_CONFIG=$WORK/docker-config DOCKER_HOST=unix://$WORK/1/run/shoal.sock
cluster_up 3
make_image caddy
cluster_join 2
docker import "$WORK/image.tar" localhost/web:1 >/dev/null
cd "$WORK"

certificate() { # FILE ALTERNATIVE-NAME
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" \
        -addext "subjectAltName=$2" -keyout "$1.key" -out "$1.crt" 2>/dev/null
}
get() { host client curl -sSf -m 10 --noproxy '*' --cacert trusted.crt --connect-to "::$(address "$1"):" "${@:2}"; }
serves() { # NAME TEXT: on every node, often enough to meet both proxies
    local i
    for i in 1 1 2 2 3 3 3 3; do [[ "$(get $i "https://$1/")" == "$2"* ]] || return 1; done
}
expect_served() { within 90 serves "$@" || { shoal 1 service logs shoal-https | tail -n 20; fail "$1 is not served"; }; }
is_gone() { [ "$(get 3 -w '%{http_code}' "https://$1/")" = 404 ]; }
issued() { grep -c 'Issued certificate' acme/log; }
has_issued() { [ "$(issued)" = "$1" ]; }

ACME=10.99.0.100
certificate acme IP:$ACME
mkdir acme
jq -n --arg at $ACME '{pebble: {listenAddress: "\($at):14000", managementListenAddress: "\($at):15000",
    certificate: "acme.crt", privateKey: "acme.key", httpPort: 80, tlsPort: 443}}' >pebble.json
host client pebble-challtestsrv -defaultIPv4 "$(address 3)" -defaultIPv6 '' -dns01 127.0.0.1:8053 \
    -management 127.0.0.1:8055 -http01 '' -https01 '' -tlsalpn01 '' >/dev/null 2>&1 &
host client env -i PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=0 "$(command -v pebble)" \
    -config "$WORK/pebble.json" -dnsserver 127.0.0.1:8053 >acme/log 2>&1 &
within 60 host client curl -sf --noproxy '*' --cacert acme.crt -o trusted.crt https://$ACME:15000/roots/0 || fail "pebble"

say "-- certificates by ACME"
create() { shoal 1 service create --name "$1" --publish-host "$2" --stop-signal KILL localhost/web:1 sh -c "$(web_server "$1")"; }
expect_error 'shoal https enable' create app app.shop.test
expect_exit 0 shoal 1 config create acme-ca acme.crt
expect_exit 0 shoal 1 https enable --image localhost/web:1 --acme https://$ACME:14000/dir --acme-ca acme-ca --email me@shop.test
expect_exit 0 create app App.shop.test
expect_served app.shop.test app
within 90 has_issued 2 || fail "$(issued) certificates for two proxies"
expect_exit 0 get 3 -w '%{http_code} %{redirect_url}' 'http://app.shop.test/a?b'
expect_output '308 https://app.shop.test/a?b'
expect_error 'already leads to app:80' create other app.shop.test

say "-- a provided certificate; one with the wrong key changes nothing"
certificate own 'DNS:*.own.test'
cat own.crt >>trusted.crt
cat own.crt own.key | docker secret create own - >/dev/null
cat own.crt acme.key | docker secret create wrong - >/dev/null
expect_error 'keeps its previous settings' shoal 1 https enable --certificate wrong
serves app.shop.test app || fail "a bad certificate stopped the proxy"
expect_exit 0 shoal 1 https enable --certificate own

say "-- routes follow the labels of a stack, and the options of update"
cat >stack.yml <<'STACK'
version: "3.8"
services:
  web:
    image: localhost/web:1
    command: sh -c 'echo blog >/tmp/index.html; exec httpd -f -p 81 -h /tmp'
    deploy: {labels: {shoal.https.hosts: "blog.own.test:81"}}
STACK
expect_exit 0 docker stack deploy -c stack.yml blog
expect_served blog.own.test blog
expect_exit 0 shoal 1 stack diff --exit-code -c stack.yml blog
expect_exit 0 shoal 1 https ls
expect_match '^blog.own.test +blog_web +81'
expect_exit 0 docker stack rm blog
expect_exit 0 shoal 1 service update -d --publish-host-add www.own.test app
expect_served www.own.test app
within 60 is_gone blog.own.test || fail "the route of a removed service stays"
expect_served app.shop.test app
has_issued 2 || fail "$(issued) certificates: updates of the proxy must order none"

expect_error 'app still uses the proxy' shoal 1 https disable
expect_exit 0 shoal 1 service update --update-monitor 100ms --publish-host-rm app.shop.test,www.own.test app
within 30 shoal 1 https disable || fail "$(shoal 1 https disable 2>&1)"
expect_error 'not found' shoal 1 network inspect shoal-https
say "services are published under their names"
