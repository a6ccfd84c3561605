#!/usr/bin/env bash
# --publish-host: two proxies get certificates from a local ACME server, whose challenges arrive at a node
# without a proxy; routes follow the labels; provided certificates; gRPC; a further proxy orders nothing.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_acme.sh

need jq docker openssl caddy pebble pebble-challtestsrv
export DOCKER_CONFIG=$WORK/docker-config DOCKER_HOST=unix://$WORK/1/run/shoal.sock
cluster_up 3
make_image caddy
cluster_join 2
docker import "$WORK/image.tar" localhost/web:1 >/dev/null
cd "$WORK"

get() { host client curl -sSf -m 10 --noproxy '*' --cacert trusted.crt --connect-to "::$(address "$1"):" "${@:2}"; }
serves() { # NAME TEXT: on every node, often enough to meet both proxies
    local i
    for i in 1 1 2 2 3 3 3 3; do [[ "$(get $i "https://$1/")" == "$2"* ]] || return 1; done
}
expect_served() { within 90 serves "$@" || { shoal 1 service logs shoal-https | tail -n 20; fail "$1 is not served"; }; }
is_gone() { [ "$(get 3 -w '%{http_code}' "https://$1/")" = 404 ]; }
is_listed() { shoal 1 https ls | grep -E "$1"; }
expect_listed() { within 60 is_listed "$1" || { shoal 1 https ls; fail "not listed: $1"; }; }
issued() { grep -c 'Issued certificate' acme/log; }
has_issued() { [ "$(issued)" = "$1" ]; }

acme_start "$(address 3)"

say "-- certificates by ACME, also for a private name"
create() { shoal 1 service create --name "$1" --publish-host "$2" --stop-signal KILL localhost/web:1 sh -c "$(web_server "$1")"; }
expect_error 'shoal https enable' create app app.corp.local
expect_exit 0 shoal 1 config create acme-ca acme.crt
expect_exit 0 shoal 1 https enable --image localhost/web:1 --acme https://$ACME:14000/dir --acme-ca acme-ca --email me@shop.test
expect_exit 0 create app App.corp.local
expect_served app.corp.local app
within 90 has_issued 2 || fail "$(issued) certificates for two proxies"
expect_exit 0 get 3 -w '%{http_code} %{redirect_url}' 'http://app.corp.local/a?b'
expect_output '308 https://app.corp.local/a?b'
expect_error 'already leads to app:80' create other app.corp.local

say "-- a provided certificate; one with the wrong key changes nothing"
certificate own 'DNS:*.own.test'
cat own.crt >>trusted.crt
cat own.crt own.key | docker secret create own - >/dev/null
cat own.crt acme.key | docker secret create wrong - >/dev/null
expect_error 'does not belong' shoal 1 https enable --certificate wrong
expect_error 'does not belong' docker service update -d --secret-add wrong shoal-https
serves app.corp.local app || fail "a bad certificate stopped the proxy"
expect_exit 0 shoal 1 https enable --certificate own
cat own.crt acme.key >renewed.pem
expect_error 'does not belong' shoal 1 secret update own renewed.pem

say "-- routes follow the labels of a stack, and the options of update"
cat >stack.yml <<'STACK'
version: "3.8"
services:
  web:
    image: localhost/web:1
    environment:
      CONFIG: >-
        {"admin": {"disabled": true}, "apps": {"http": {"servers": {"blog": {"listen": [":81"], "protocols": ["h1", "h2c"],
        "routes": [{"handle": [{"handler": "static_response", "body": "blog {http.request.proto}"}]}]}}}}}
    command: sh -c 'echo "$$CONFIG" >/tmp/config; exec caddy run --config /tmp/config'
    deploy: {labels: {shoal.https.hosts: "blog.own.test:81"}}
STACK
expect_exit 0 docker stack deploy -c stack.yml blog
expect_served blog.own.test 'blog HTTP/1.1'
expect_exit 0 get 3 -H 'Content-Type: application/grpc' -d '' https://blog.own.test/
expect_output 'blog HTTP/2.0'
expect_exit 0 shoal 1 stack diff --exit-code -c stack.yml blog
expect_listed '^blog.own.test +blog_web +81 +own +20[0-9-]{8}'
api 1 GET /overview 2>/dev/null | holds '[.Services[].Hosts[]?] as $hosts | any(.Health.NodeReports[].Report.HTTPS.Names[]?; .NotAfter and IN(.Host; $hosts[]))' >/dev/null ||
    fail "the web page cannot tell the certificate of a service's host name"
expect_listed '^app.corp.local +app +80 +Pebble Intermediate CA'
expect_exit 0 shoal 1 doctor --nodes
expect_match '^h[12] +blog.own.test +own +20'
has_metric() { curl -sf --unix-socket "$WORK/1/run/shoal.sock" http://shoal/metrics | grep -E "^$1"; }
within 60 has_metric 'shoal_https_certificate_expiry_timestamp_seconds\{host="blog.own.test",issuer="own"\} [1-9]' ||
    fail "no metric of the certificate"
expect_exit 0 docker stack rm blog
expect_exit 0 shoal 1 service update -d --publish-host-add www.own.test app
expect_served www.own.test app
within 60 is_gone blog.own.test || fail "the route of a removed service stays"
expect_served app.corp.local app
has_issued 2 || fail "$(issued) certificates: updates of the proxy must order none"

say "-- a further proxy copies the certificates; other services do not get them"
expect_exit 0 shoal 1 https enable --constraint node.platform.os==linux
expect_running 1 shoal-https 3
serves app.corp.local app || fail "the new proxy is ready, but cannot serve"
has_issued 2 || fail "$(issued) certificates: a new proxy must order none"
expect_exit 7 shoal 1 exec app.1 curl -sf http://shoal-https:8080/health
expect_exit 0 shoal 1 https enable --isolate=false
expect_within 30 shoal 1 exec app.1 curl -sf http://shoal-https:8080/health
expect_exit 52 shoal 1 exec app.1 curl -s http://shoal-https:8080/certificates

say "-- an expired certificate is accepted with a warning"
openssl x509 -in own.crt -signkey own.key -days 0 | cat - own.key >expired.pem
end=$(date -u -d "$(openssl x509 -in expired.pem -noout -enddate | cut -d= -f2)" +%FT%TZ)
expect_exit 0 shoal 1 secret update -d own expired.pem
expect_match "warning: secret own has a certificate that expired at $end"
expect_exit 0 shoal 1 secret create old expired.pem
expect_exit 0 shoal 1 service update -d --secret-add old shoal-https
expect_match "warning: secret old has a certificate that expired at $end"

expect_error 'app still uses the proxy' shoal 1 https disable
expect_exit 0 shoal 1 service update --update-monitor 100ms --publish-host-rm app.corp.local,www.own.test app
within 30 shoal 1 https disable || fail "$(shoal 1 https disable 2>&1)"
expect_error 'not found' shoal 1 network inspect shoal-https
say "services are published under their names"
