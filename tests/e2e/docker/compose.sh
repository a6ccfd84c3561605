#!/usr/bin/env bash
# An application from up to down with Debian's docker-compose, or with the program that $COMPOSE names.
set -eu
cd "$(dirname "$0")"
. ../lib_local.sh

COMPOSE=${COMPOSE:-docker-compose}
need "$COMPOSE"
local_up 1
compose() {
    DOCKER_CONFIG=$WORK/docker DOCKER_HOST=unix://$WORK/1/run/shoal.sock \
        "$COMPOSE" -p shop -f "$WORK/compose.yml" "$@" </dev/null
}

export GREETING=hello
echo 'db ready' >"$WORK/index.html"
cat >"$WORK/compose.yml" <<'END'
version: "2.4"
x-common: &common
  image: web:1
  stop_signal: SIGKILL
services:
  db:
    <<: *common
    command: sh -c 'sleep 0.5; exec httpd -f -p 80 -h /www'
    volumes: ["./index.html:/www/index.html:ro"]
    healthcheck: {test: curl -sf http://127.0.0.1/, interval: 200ms, retries: 200}
    networks: {back: {aliases: [store], ipv4_address: 172.28.0.50}}
  migrate:
    <<: *common
    command: curl -sf -o /data/migrated http://store/
    volumes: ["data:/data"]
    networks: [back]
    depends_on: {db: {condition: service_healthy}}
  web:
    <<: *common
    command: sh -c 'echo $GREETING $$(cat /data/migrated) >/tmp/index.html; echo serving; exec httpd -f -p 80 -h /tmp'
    volumes: ["data:/data"]
    ports: ["8080:80"]
    restart: unless-stopped
    links: ["db:database"]
    networks: [default, back]
    depends_on: {migrate: {condition: service_completed_successfully}}
  tool:
    <<: *common
    profiles: [tools]
networks:
  back: {internal: true, ipam: {config: [{subnet: 172.28.0.0/24}]}}
volumes:
  data:
END

say "-- up, in the order of the conditions"
expect_exit 0 compose up -d
expect_within 30 ask 1
expect_prints 'hello db ready' ask 1
expect_exit 0 compose ps
expect_match 'web.*0.0.0.0:8080->80/tcp'
expect_match 'db.*healthy'
expect_exit 0 compose logs web
expect_match 'serving'

say "-- exec, run, restart"
expect_prints $'db ready\ndb ready' compose exec -T web curl -sf http://database/ http://172.28.0.50/
expect_prints 'hello db ready' compose run --rm -T tool curl -sf http://web/
expect_exit 7 compose run --rm -T tool sh -c 'exit 7'
expect_exit 0 compose restart web
expect_within 30 ask 1

say "-- a second up replaces only what has changed"
db=$(compose ps -q db)
GREETING=welcome
expect_exit 0 compose up -d
expect_within 30 host_reaches client "$(address 1):8080" welcome
expect_prints "$db" compose ps -q db

say "-- down"
expect_exit 0 compose down -v
expect_prints '' docker ps -aq
expect_prints '' docker volume ls -q
expect_prints '' docker network ls -qf type=custom
expect_within 30 sandboxes 0

say "-- on a manager its networks are local too"
expect_exit 0 shoal 1 init --advertise-addr "$(address 1)"
expect_exit 0 compose up -d db
expect_has shop_back '.Driver == "bridge"'
