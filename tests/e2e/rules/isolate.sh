#!/usr/bin/env bash
# Unless `https enable --isolate=false` was given, only the proxy connects on its network, also to a service with rules of its own.
set -eu
cd "$(dirname "$0")"
. ../lib_rules.sh

need openssl caddy
rules_up caddy
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=own -addext 'subjectAltName=DNS:*.own.test' \
    -keyout "$WORK/own.key" -out "$WORK/own.crt" 2>/dev/null
cat "$WORK/own.crt" "$WORK/own.key" | shoal 1 secret create own - >/dev/null
expect_exit 0 shoal 1 https enable --image web:1 --acme off --certificate own --isolate=false
start shop 1 --publish-host shop.own.test --network back
start blog 2 --publish-host blog.own.test:81 --network back
start vault 2 --publish-host vault.own.test:81 --allow shop:80
served() { host client "${GET[@]}" --cacert "$WORK/own.crt" --connect-to "::$(address 1):" "https://$1.own.test/"; }
for service in shop blog vault; do expect_within 60 served $service; done
BLOG=$(vip_of blog shoal-https) VAULT=$(vip_of vault shoal-https) PROXY=$(vip_of shoal-https shoal-https)
TASK=$(task_of blog .ID)
expect_within 30 reaches shop "$BLOG:80"
expect_within 30 reaches shop "$VAULT:80"
expect_refused blog "$VAULT:81"

say "-- isolated"
expect_exit 0 shoal 1 https enable --isolate
for to in "$BLOG:80" "$VAULT:80" "$PROXY:80"; do expect_within 30 fails_with connect reaches shop "$to"; done
for service in shop blog vault; do expect_within 30 served $service; done
expect_open shop "$(vip_of blog back):80"
expect_finding 'service blog has refused shop on port 80/tcp'

say "-- and no longer"
expect_exit 0 shoal 1 https enable --isolate=false
expect_within 30 reaches shop "$BLOG:80"
expect_prints "$TASK" task_of blog .ID
