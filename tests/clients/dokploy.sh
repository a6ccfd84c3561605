#!/usr/bin/env bash
# The commands and requests with which Dokploy 0.30.2 is installed, deploys applications and shows their logs.
set -eu
cd "$(dirname "$0")"
. ../e2e/lib_platforms.sh
. ./lib_clients.sh

need_plugin buildx
number_buildx
need_compose
platform_up 1
mapfile -t client < <(client_mounts buildx compose)
expect_routed() { expect_match_within 60 "$2" docker exec dokploy-traefik curl -s -m 1 "http://$1"; } # NAME TEXT

say "-- the install script"
expect_exit 1 docker swarm leave --force
expect_exit 0 docker swarm init --advertise-addr "$(address 1)"
expect_exit 0 docker network rm -f dokploy-network
expect_exit 0 docker network create --driver overlay --attachable dokploy-network
expect_exit 0 docker secret create password - <<<word
both=(-d --network dokploy-network --constraint 'node.role == manager' --secret 'source=password,target=/run/secrets/postgres_password')
expect_exit 0 docker service create "${both[@]}" --name dokploy-postgres --mount type=volume,source=dokploy-postgres,target=/data "$IMAGE"
expect_exit 0 docker service create "${both[@]}" --name dokploy --replicas 1 --update-parallelism 1 --update-order stop-first \
    --mount "type=bind,source=$SOCKET,target=/var/run/docker.sock" --mount "type=bind,source=$DATA,target=/etc/dokploy" \
    --mount type=volume,source=dokploy,target=/root/.docker --publish published=3000,target=80,mode=host "${client[@]}" "$IMAGE"
expect_exit 0 docker run -d --name dokploy-traefik --restart always --network dokploy-network \
    -v "$SOCKET:/var/run/docker.sock:ro" -p 80:80/tcp -p 443:443/tcp -p 443:443/udp "$IMAGE"
enter dokploy
expect_prints word inside cat /run/secrets/postgres_password
expect_match_within 30 stand-in inside curl -s -m 1 http://dokploy-postgres
expect_match_within 30 stand-in ask 1 3000
expect_success 'Swarm: active' inside docker info

say "-- it replaces its proxy"
expect_status 204 DELETE '/containers/dokploy-traefik?force=true'
expect_post_twice 201 /containers/create '{"name": "dokploy-traefik", "Image": "'"$IMAGE"'", "ExposedPorts": {"80/tcp": {}, "443/udp": {}},
    "NetworkingConfig": {"EndpointsConfig": {"dokploy-network": {}}}, "HostConfig": {"RestartPolicy": {"Name": "always"},
    "Binds": ["'"$SOCKET"':/var/run/docker.sock"], "PortBindings": {"80/tcp": [{"HostPort": "80"}], "443/udp": [{"HostPort": "443"}]}}}'
expect_status 204 POST /containers/dokploy-traefik/start
expect_has dokploy-traefik '.NetworkSettings.Ports["443/udp"][0].HostPort == "443"'
expect_match_within 30 stand-in ask 1 80

say "-- each build of an application has the same tag"
printf '%s\n' "FROM $IMAGE" 'ARG WORD' 'RUN --mount=type=secret,id=KEY echo $WORD$(cat /run/secrets/KEY) >/www/index.html' >"$DATA/Dockerfile"
build() { inside sh -c "cd /etc/dokploy && KEY=-key docker build -t shop -f /etc/dokploy/Dockerfile . --build-arg WORD=$1 --secret type=env,id=KEY"; }
spec='{"Name": "shop", "Mode": {"Replicated": {"Replicas": 1}}, "EndpointSpec": {"Ports": []}, "TaskTemplate": {
    "ContainerSpec": {"Image": "shop:latest", "Env": ["A=1"], "Mounts": [], "HealthCheck": {"Test": ["CMD", "echo"], "Interval": 500000000}},
    "Networks": [{"Target": "dokploy-network"}], "Placement": {"Constraints": []}, "Resources": {"Limits": {}, "Reservations": {}}},
    "RollbackConfig": {"Parallelism": 1, "Order": "start-first"},
    "UpdateConfig": {"Parallelism": 1, "Order": "start-first", "FailureAction": "rollback"}}'
expect_exit 0 build first
expect_status 404 GET /services/shop
expect_post 201 /services/create "$spec" -H "$(registry_auth "$spec")"
expect_routed shop first-key
expect_exit 0 build second
expect_get /services/shop '.Spec.TaskTemplate.ForceUpdate == 0'
expect_post_twice 200 /services/shop/update "$(answer "{version: .Version.Index} + $spec | .TaskTemplate.ForceUpdate = 1")"
expect_routed shop second-key

say "-- its containers, tasks and logs"
expect_get '/containers/json?filters={"status":["running"],"label":["com.docker.swarm.service.name=shop"]}' '.[0].Id'
expect_exit 0 inside docker ps -q --filter 'name=^shop'
container=${OUT%%$'\n'*}
expect_success "$STAMP second-key\$" inside docker container logs --timestamps --tail 100 --since 1h "$container"
expect_success ' shop.1 Running h1 Running .* ago $' inside docker service ps shop --no-trunc \
    --format '{{.ID}} {{.Name}} {{.DesiredState}} {{.Node}} {{.CurrentState}} {{.Error}}'
inside docker service logs --timestamps --raw --tail 100 --follow "${OUT%% *}" >"$WORK/followed" 2>&1 &
expect_match_within 30 "$STAMP .*second-key\$" cat "$WORK/followed"
expect_success '^shop\.1\..*% [0-9.]+[KM]iB / ' inside docker stats "$container" --no-stream --format '{{.Name}} {{.CPUPerc}} {{.MemUsage}}'

say "-- a Compose project on a network of its own, and a stack"
echo 'services: {web: {build: {context: ., args: {WORD: project}}, networks: [blog]}}
networks: {blog: {name: blog, external: true}}' >"$DATA/blog.yml"
expect_exit 0 inside docker network create --attachable blog
expect_exit 0 inside docker compose -p blog -f /etc/dokploy/blog.yml up -d --build --remove-orphans
expect_exit 0 inside docker network connect blog dokploy-traefik
expect_routed web project
expect_prints 'blog-web-1 running' inside docker ps --filter label=com.docker.compose.project=blog --format '{{.Names}} {{.State}}'
echo "services: {web: {image: '$IMAGE', networks: [dokploy-network]}}
networks: {dokploy-network: {external: true}}" >"$DATA/wiki.yml"
expect_exit 0 inside docker stack deploy -c /etc/dokploy/wiki.yml wiki --prune --with-registry-auth
expect_routed wiki_web stand-in
expect_exit 0 inside docker stack ps wiki -q --no-trunc --filter desired-state=running
expect_prints "$OUT $(docker ps -q --no-trunc -f name=wiki_web)" inside docker inspect \
    --format '{{if .Status.ContainerStatus}}{{.ID}} {{.Status.ContainerStatus.ContainerID}}{{end}}' "$OUT"

say "-- the clean-up spares what runs"
expect_success '"Type":"Build Cache"' inside docker system df --format '{{json .}}'
expect_exit 0 inside docker system prune --all --force
expect_routed shop second-key
