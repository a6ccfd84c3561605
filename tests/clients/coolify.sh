#!/usr/bin/env bash
# The commands with which Coolify 4.3.11 is installed, deploys an application and shows its log. It needs no
# cluster, and runs them on the host or in a helper container.
set -eu
cd "$(dirname "$0")"
. ../e2e/lib_platforms.sh
. ./lib_clients.sh

need_plugin buildx
need_compose
platform_up 1
mapfile -t helper < <(client_mounts buildx compose)
helper+=(--rm -v "$SOCKET:/var/run/docker.sock" -v "$DATA:$DATA" "$IMAGE")
cd "$DATA"
check='interval: 500ms, timeout: 20s, retries: 10, start_period: 1m'
common="image: '$IMAGE', networks: [coolify], extra_hosts: ['host.docker.internal:host-gateway']"
network='networks: {coolify: {name: coolify, external: true}}'

say "-- the install script"
expect_exit 0 docker version --format json
expect_json '.Server.Version | split(".")[0] | tonumber >= 24'
expect_exit 1 docker network inspect coolify
expect_exit 0 docker network create --attachable --ipv6 coolify
expect_exit 0 docker pull "$IMAGE"
echo A=1 >.env
cat >own.yml <<END
services:
  coolify: {$common, container_name: coolify, restart: always, working_dir: /var/www/html, env_file: [.env],
    volumes: [{type: bind, source: $DATA/.env, target: /var/www/html/.env, read_only: true}, '$DATA/ssh:/var/www/html/ssh'],
    ports: ['8000:80'], expose: [8000], depends_on: {postgres: {condition: service_healthy}},
    healthcheck: {test: 'curl -f http://coolify-db', $check}}
  postgres: {$common, container_name: coolify-db, restart: always, volumes: ['db:/data'],
    healthcheck: {test: [CMD-SHELL, echo ready, -d, coolify], $check}}
volumes: {db: {name: coolify-db}}
$network
END
expect_exit 0 docker run "${helper[@]}" docker compose --env-file "$DATA/.env" -f "$DATA/own.yml" up -d --remove-orphans --wait --wait-timeout 60
expect_prints stand-in ask 1 8000

say "-- it reaches the host's port of SSH, and starts its proxy and its monitor"
host 1 busybox httpd -f -p 22 -h "$WORK/root/www" &
expect_match_within 30 stand-in docker exec coolify curl -s -m 1 http://host.docker.internal:22
cat >proxy.yml <<END
name: coolify-proxy
services:
  traefik: {$common, container_name: coolify-proxy, restart: unless-stopped, ports: ['80:80', '443:443', '443:443/udp'],
    volumes: ['$SOCKET:/var/run/docker.sock:ro'], healthcheck: {test: 'curl -f http://localhost', $check}}
$network
END
expect_exit 0 docker compose -f proxy.yml pull
expect_exit 0 docker compose -f proxy.yml up -d --wait --remove-orphans
expect_exit 0 docker run -d --name coolify-sentinel -v "$SOCKET:/var/run/docker.sock" --pid host --health-cmd echo \
    --health-interval 10s --health-retries 3 --add-host=host.docker.internal:host-gateway --label coolify.managed=true "$IMAGE"

say "-- a build reaches the containers of the network by their names"
export INSIDE=deployment
expect_exit 0 docker network inspect coolify -f '{{json .Containers}}'
mapfile -t hosts < <(answer '.[] | "--add-host=\(.Name):\(.IPv4Address | split("/")[0])"')
expect_exit 0 docker run -d --network coolify --name deployment "${helper[@]}"
expect_prints '' docker images -q shop:c0ffee
printf '%s\n' "FROM $IMAGE" 'ARG WORD' 'RUN echo $WORD $(curl -sS -m 5 http://coolify-db) >/www/index.html' >Dockerfile
expect_exit 0 inside docker build --pull "${hosts[@]}" --network host -f "$DATA/Dockerfile" --build-arg WORD=built --progress plain -t shop:c0ffee "$DATA"

say "-- a new container starts beside the old one, with limits that nobody has set"
deploy() { # CONTAINER [MEMBERS]
    cat >docker-compose.yaml <<END
services:
  $1: {image: 'shop:c0ffee', container_name: $1, restart: unless-stopped, expose: [80], env_file: [.env],
    networks: {coolify: {aliases: [$1]}}, labels: [coolify.managed=true, coolify.type=application, coolify.applicationId=1],
    mem_limit: '0', memswap_limit: '0', mem_swappiness: 60, mem_reservation: '0', cpus: 0.0, cpu_shares: 1024,
    healthcheck: {test: [CMD-SHELL, 'curl -sf http://localhost'], $check}, ${2:-}}
networks: {coolify: {name: coolify, external: true, attachable: true}}
END
    expect_exit 0 inside docker compose --project-name shop --project-directory "$DATA" up --build -d
    expect_match_within 30 '^"healthy"$' docker inspect --format '{{json .State.Health.Status}}' "$1"
    expect_has "$1" '.State.Health.Log[-1] | .ExitCode == 0 and .Output == "built stand-in\n"'
    expect_prints 'built stand-in' docker exec coolify-proxy curl -sS -m 5 "http://$1"
    expect_success "$STAMP built stand-in\$" docker logs -n 100 -t "$1"
}
deploy shop-1
deploy shop-2 "logging: {driver: fluentd, options: {fluentd-address: 'tcp://127.0.0.1:24224', fluentd-async: 'true',
    fluentd-sub-second-precision: 'true', env: 'A,B'}}"
expect_exit 0 docker stop --time=30 shop-1
expect_exit 0 docker rm -f shop-1 deployment

say "-- the state that it shows, and its clean-up"
expect_exit 0 docker ps -a --filter label=coolify.applicationId=1 --format '{{json .}}'
expect_json '.Names == "shop-2" and .State == "running" and (.Labels | contains("coolify.type=application"))'
expect_has shop-2 '.State.Status == "running" and .RestartCount == 0 and .Config.Image == "shop:c0ffee"'
expect_exit 0 docker stop shop-2 coolify-sentinel
expect_exit 0 docker container prune -f --filter label=coolify.managed=true --filter 'label!=coolify.proxy=true' --filter 'label!=coolify.type=application'
expect_prints shop-2 docker ps -a --filter label=coolify.managed --format '{{.Names}}'
expect_exit 0 docker builder prune -af
expect_success '^shop:c0ffee#20' docker images --format '{{.Repository}}:{{.Tag}}#{{.CreatedAt}}' --filter 'reference=shop*'
