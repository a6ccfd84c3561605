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
ok compose up -d
eventually ask 1
prints 'hello db ready' ask 1
ok compose ps
expect_match 'web.*0.0.0.0:8080->80/tcp'
expect_match 'db.*healthy'
ok compose logs web
expect_match 'serving'

say "-- exec, run, restart"
prints $'db ready\ndb ready' compose exec -T web curl -sf http://database/ http://172.28.0.50/
prints 'hello db ready' compose run --rm -T tool curl -sf http://web/
expect_exit 7 compose run --rm -T tool sh -c 'exit 7'
ok compose restart web
eventually ask 1

say "-- a second up replaces only what has changed"
db=$(compose ps -q db)
GREETING=welcome
ok compose up -d
eventually host_reaches client "$(address 1):8080" welcome
prints "$db" compose ps -q db

say "-- down"
ok compose down -v
prints '' docker ps -aq
prints '' docker volume ls -q
prints '' docker network ls -qf type=custom
eventually sandboxes 0

say "-- on a manager its networks are local too"
ok shoal 1 init --advertise-addr "$(address 1)"
ok compose up -d db
expect_has shop_back '.Driver == "bridge"'
