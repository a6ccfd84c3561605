#!/usr/bin/env bash
# Stacks as people keep them in files: deployed, scaled, updated, rolled back and removed with the stock
# docker client. Each command is run once, with exit status 0, and waits by itself.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq docker
export DOCKER_CONFIG=$WORK/docker-config DOCKER_HOST=unix://$WORK/1/run/shoal.sock
cluster_up 2
make_small_image
cluster_join 1
docker import "$WORK/image.tar" web:1 >/dev/null
docker tag web:1 web:2
cd "$WORK"

returns() { run_command timeout 90 "$@"; [ "$CODE" = 0 ] || unexpected "did not succeed"; }
answers() { within 20 answer "$@" || fail "port $1 answers '$(ask 1 "$1")', not '$2'"; }
answer() { [[ "$(ask 1 "$1")" == "$2"* ]]; } # PORT START
converged() { [ "$(docker stack services --format '{{.Replicas}}' shop | xargs)" = '1/1 1/1 1/1' ]; }
deploy() { # [OPTION..]: clients before 26 cannot wait for a stack
    if docker stack deploy --help | grep -q -- --detach; then
        returns docker stack deploy --detach=false "$@" -c stack.yml shop
    else
        returns docker stack deploy "$@" -c stack.yml shop
        within 90 converged || fail "the stack does not converge: $(docker stack ps shop)"
    fi
}

say "-- services on two networks, a volume, an external secret and network, a config with a template"
cat >page <<'PAGE'
{{.Service.Name}} {{env "COLOUR"}} {{secret "word"}}{{if eq .Task.Slot "1"}} first{{end}}
PAGE
cat >stack.yml <<'STACK'
version: "3.9"
services:
  web:
    image: web:1
    command: sh -c 'exec httpd -f -p 80 -h /www'
    environment: {COLOUR: blue}
    ports: ["8080:80"]
    configs: [{source: page, target: /www/index.html}]
    secrets: [{source: word, target: word}]
    networks: [front, edge]
    restart: always
    expose: [80]
    stop_grace_period: 1s
    deploy: {update_config: {monitor: 500ms}, rollback_config: {monitor: 500ms}}
  db:
    image: web:1
    command: sleep 1d
    volumes: ["data:/data-{{.Task.Slot}}"]
    networks: [back]
    stop_grace_period: 1s
    deploy: {endpoint_mode: dnsrr}
  node-agent:
    image: web:1
    command: sleep 1d
    networks: [host]
    stop_grace_period: 1s
    deploy: {mode: global, placement: {constraints: [node.role==manager]}, labels: [edge.enable=true]}
networks: {front: , back: , edge: {external: true}, host: {external: true, name: host}}
volumes: {data: }
configs: {page: {file: ./page, template_driver: golang}}
secrets: {word: {external: true, name: shop_word}}
STACK
returns docker network create -d overlay --attachable edge
printf swordfish >word
returns docker secret create shop_word word
deploy
answers 8080 "shop_web blue swordfish first"
returns docker stack ls
expect_match '^shop +3'
returns docker stack services shop
expect_match 'shop_web +replicated +1/1'
expect_match 'shop_node-agent +global +1/1'
returns docker stack ps shop
expect_match 'shop_web\.1 .*Running'

say "-- without resolving images, a second deploy changes nothing"
echo '{"version": "3.9", "services": {"a": {"image": "web:1", "deploy": {"replicas": 0}}}}' >idle.yml
returns docker stack deploy --resolve-image never -c idle.yml idle
first=$(docker service inspect -f '{{json .Spec}}' idle_a)
[[ "$first" == *@sha256:* && "$first" != *Platforms* ]] || fail "the first spec: $first"
returns docker stack deploy --resolve-image never -c idle.yml idle
expect_prints "$first" docker service inspect -f '{{json .Spec}}' idle_a
returns docker stack rm idle

say "-- addresses and ports of its containers, on a worker too"
for i in 1 2; do
    for c in $(DOCKER_HOST=unix://$WORK/$i/run/shoal.sock docker ps -q -f network=shop_back); do
        returns env DOCKER_HOST=unix://"$WORK/$i"/run/shoal.sock docker inspect \
            -f '{{.Name}} {{.NetworkSettings.Networks.shop_back.IPAddress}}' "$c"
        expect_match '^/shop_db\.1\.[a-z0-9]+ 10\.[0-9.]+$'
        address=${OUT##* }
        found=1
    done
done
[ -n "${found:-}" ] || fail "docker ps -f network=shop_back finds nothing"
returns docker network inspect -f '{{(index .IPAM.Config 0).Subnet}}' shop_back
[ "${OUT%.*}" = "${address%.*}" ] || fail "$address is not in $OUT"
returns docker ps -q -f expose=81
[ -z "$OUT" ] || fail "port 81 is not exposed"

say "-- scale, update, roll back"
returns docker service scale shop_web=2
returns docker service update --env-add COLOUR=red --image web:2 shop_web
answers 8080 "shop_web red swordfish"
returns docker service rollback shop_web
answers 8080 "shop_web blue swordfish"
deploy --prune # back to one task
deploy         # unchanged

say "-- gone, and deployed again"
for _ in 1 2; do
    returns docker stack rm shop
    expect_absent . docker stack ls --format '{{.Name}}'
    expect_absent . docker network ls -qf name=^shop_
    expect_absent . docker config ls -qf name=shop_
    deploy
    answers 8080 "shop_web blue swordfish first"
done
returns docker stack rm shop
returns docker network rm edge
returns docker secret rm shop_word
say "stacks work the first time"
