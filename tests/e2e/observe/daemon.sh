#!/usr/bin/env bash
# What one daemon shows of itself: metrics on an address, log level, past events, the audit log.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
need jq setpriv
# shellcheck disable=SC2034 # of lib_cluster.sh
DAEMON_OPTIONS=(--metrics-listen 0.0.0.0:9323)
cluster_up 1
cluster_join 1
log=$WORK/1/log
public() { host client curl -sSf -m 30 --noproxy '*' "${@:2}" "http://$(address 1):9323$1"; }
expect_logged() { grep -qE -- "$1" "$log" || fail "the log lacks /$1/"; }

say "-- the metrics address serves metrics and health, and nothing else"
expect_exit 0 public /metrics
expect_match '^shoal_leader 1$'
! grep -vE '^(# (HELP|TYPE) .*|[a-z0-9_]+(\{.*\})? [0-9.]+)$' <<<"$OUT" || fail "not Prometheus' format"
expect_exit 0 public /health
for path in /swarm /v1.41/secrets /info /health/cluster /overview; do expect_error 404 public $path; done
expect_error 404 public '/log-level?level=debug' -X POST
expect_error . public /volumes/create -d '{"Name":"anonymous"}'
expect_exit 0 shoal 1 volume ls -q
expect_output ''
expect_exit 0 host client bash -c "for i in {1..600}; do exec {fd}<>/dev/tcp/$(address 1)/9323; done
    curl -sSf -m 30 --retry 5 --retry-all-errors --noproxy '*' http://$(address 1):9323/health &&
    timeout 30 $SHOAL --socket $WORK/1/run/shoal.sock version"

say "-- the log level changes while the daemon runs"
expect_exit 0 shoal 1 log-level
expect_output info
! grep DEBUG "$log" || fail "debug lines by default"
expect_exit 0 shoal 1 log-level debug
expect_exit 0 shoal 1 info
expect_logged 'DEBUG api: GET /info: 200'
expect_error 'must be debug, info, warn or error' shoal 1 log-level off
expect_exit 0 shoal 1 log-level error
expect_output error

say "-- changes are logged at every level, without secrets"
expect_exit 0 shoal 1 secret create password - <<<hunter22
between=$(date +%Y-%m-%dT%H:%M:%S.%N%:z)
expect_exit 0 shoal 1 service create --detach --replicas 0 --name web --env KEY=hunter22 localhost:1/web
expect_error absent shoal 1 service rm $'absent\nforged'
expect_exit 0 setpriv --euid 4711 --securebits +no_setuid_fixup --inh-caps +dac_override --ambient-caps +dac_override \
    "$SHOAL" --socket "$WORK/1/run/shoal.sock" secret rm password
expect_logged 'audit: POST /secrets/create user=uid:0\S* from=pid:[0-9]+ status=201 name=password$'
expect_logged 'audit: POST /services/create .* status=201 name=web$'
expect_logged 'audit: DELETE /services/absent\\nforged .* status=404$'
expect_logged 'audit: begin POST /secrets/create user=uid:0\S* from=pid:[0-9]+$'
expect_logged 'audit: DELETE /secrets/password user=uid:4711'
! grep -E "hunter22|$(base64 <<<hunter22)|audit: GET" "$log" || fail "the log has too much"
expect_error user=x shoal 1 volume rm 'v user=x'
expect_logged 'audit: DELETE /volumes/v%20user%3Dx user=uid:0'
api 1 GET '/containers/absent/archive?path=/run/secrets' >/dev/null 2>&1 || true
expect_logged 'audit: GET /containers/absent/archive .* status=404 name=/run/secrets$'

say "-- past events"
events() { shoal 1 events "$@" | jq -r 'select(.Type == "secret") | .Action' | xargs; }
expect_exit 0 events --since 1h --until 0s
expect_output 'create remove'
expect_exit 0 events --since "$between" --until 0s
expect_output remove
expect_error 'invalid since' shoal 1 events --since 'last week'
say "the daemon can be observed"
