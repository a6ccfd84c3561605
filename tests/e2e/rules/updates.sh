#!/usr/bin/env bash
# A stack with rules: names mean its own services, and updates of the source and of the destination lose no
# request. The clients begin with their task, and write down each failure.
set -eu
cd "$(dirname "$0")"
. ../lib_rules.sh

# shellcheck disable=SC2119 # no further programs
rules_up
mkdir "$WORK/out"
deploy() { # VERSION-OF-DB [VERSION-OF-WEB]
    cat >"$WORK/stack.yml" <<STACK
networks: {default: {external: true, name: back}}
services:
  db:
    image: web:1
    command:
      - sh
      - -c
      - | # at the end it waits for the requests that it has accepted
        mkdir -p /www; echo $1 >/www/index.html; httpd -p 80 -h /www
        trap 'while busybox netstat -tn | busybox grep -qE ":80 .*(ESTABLISHED|SYN_RECV)"; do sleep 0.1; done; exit' TERM
        sleep 1000 & wait
    healthcheck: {test: [CMD, wget, -qO-, 'http://127.0.0.1/'], interval: 200ms, timeout: 30s, retries: 100}
    deploy:
      replicas: 2
      update_config: {order: start-first, monitor: 100ms}
      labels: {shoal.allow: "${ALLOW:-web:80/tcp, /outside:80}"}
STACK
    [ $# = 1 ] || cat >>"$WORK/stack.yml" <<STACK
  web:
    image: web:1
    command: [sh, -c, 'trap exit TERM; while :; do curl -sSf -m 20 http://db/ >>/out/$2 2>>/out/lost; sleep 0.05; done']
    volumes: ["$WORK/out:/out"]
    deploy: {replicas: 2, update_config: {order: $2, monitor: 100ms}}
STACK
    expect_exit 0 shoal 1 stack deploy -c "$WORK/stack.yml" shop
}
answers() { [ "$(grep -cx "$2" "$WORK/out/$1")" -ge 5 ]; } # VERSION-OF-WEB VERSION-OF-DB

start web 1 --network back
start outside 2 --network back
deploy one
deploy one stop-first
expect_within 30 answers stop-first one

say "-- updates of the source, and of the destination"
deploy one start-first
expect_within 30 answers start-first one
deploy two start-first
expect_within 30 answers start-first two
deploy two stop-first
expect_within 30 answers stop-first two
[ ! -s "$WORK/out/lost" ] || fail "requests were lost: $(cat "$WORK/out/lost")"
say "$(cat "$WORK"/out/st* | wc -l) requests, none lost"

say "-- a service of that name outside the stack is another one"
expect_listening web
expect_listening outside
expect_refused web "$(vip_of shop_db back):80"
expect_open outside "$(vip_of shop_db back):80"

say "-- a deploy names the node that does not confirm its rules"
expect_exit 0 shoal 1 update --down-after 5m
rows 1 shop_db | grep -q ' h2$' || fail "h2 has no task of db"
daemon_stop 2
ALLOW=web:80 deploy two stop-first
expect_match 'warning: stack shop: service shop_db: .* not confirmed by h2;'
