#!/usr/bin/env bash
# Compose 5 as a plugin of the client: what Debian's docker-compose does not have.
set -eu
cd "$(dirname "$0")"
. ../e2e/lib_local.sh
. ./lib_clients.sh

need_compose
local_up 1
compose() { docker compose -p shop -f "$WORK/compose.yml" "$@" </dev/null; }
echo 'db ready' >"$WORK/index.html"
cat >"$WORK/compose.yml" <<'END'
services:
  web:
    image: web:1
    stop_signal: SIGKILL
    command: sh -c 'cat /page >/tmp/index.html; exec httpd -f -p 80 -h /tmp'
    configs: [page]
    ports: ["8080:80"]
    healthcheck: {test: curl -sf http://127.0.0.1/, interval: 200ms, retries: 200}
configs:
  page: {content: inline page}
END

say "-- up --wait, with an inline config"
expect_exit 0 compose up --wait
expect_prints 'inline page' ask 1
expect_exit 0 compose ps --format json
expect_json '.Service == "web" and .Health == "healthy"'
expect_exit 0 docker compose ls
expect_match '^shop +running\(1\)'

say "-- cp and watch"
expect_exit 0 compose cp "$WORK/index.html" web:/tmp/copied
expect_exit 0 compose cp web:/tmp/copied "$WORK/copied"
expect_prints 'db ready' cat "$WORK/copied"
mkdir "$WORK/src"
echo 'services: {web: {build: src, develop: {watch: [{action: sync, path: src, target: /tmp}]}}}' >"$WORK/watch.yml"
compose -f "$WORK/watch.yml" watch --no-up &
watcher=$!
is_synced() { # writes again, because the watch may not have begun
    echo 'watched page' >"$WORK/src/index.html"
    within 3 host_reaches client "$(address 1):8080" watched
}
expect_within 30 is_synced
tree_kill $watcher || true

expect_exit 0 compose down
expect_prints '' docker ps -aq

say "-- a container from before API 1.49 is not created again"
DOCKER_API_VERSION=1.47 expect_exit 0 compose up -d
before=$(compose ps -q web)
expect_exit 0 compose up -d
expect_prints "$before" compose ps -q web
expect_exit 0 compose down

say "-- what Compose sends only to API 1.49"
cat >"$WORK/compose.yml" <<'END'
services:
  tool:
    image: web:1
    networks: {default: {interface_name: lan}}
    volumes: [{type: image, source: "web:1", target: /tools}]
END
expect_exit 0 compose run --rm -T tool sh -c 'test -e /sys/class/net/lan && test -e /tools/bin/busybox'
