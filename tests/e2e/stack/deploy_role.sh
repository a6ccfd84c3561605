#!/usr/bin/env bash
# A pipeline builds, deploys, rolls back and reads its stack with both clients, and gets nothing else.
# unit/node/manager/scope/scope has the members of specs.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq docker
ROUTES=$PWD/../../../node/daemon/api/routes/routes.c
cluster_up 2
cluster_join 1
make_small_image
cd "$WORK"
mkdir app docker
for image in base private; do expect_exit 0 shoal 1 image import image.tar $image:1; done
cat >compose.yml <<'END'
version: "3.8"
services:
  web:
    build: app
    command: [sh, -c, 'cat /version /run/secrets/key; exec sleep 1d']
    environment: { WORD: $WORD }
    stop_grace_period: 0s
    volumes: ["data:/data"]
    secrets: [key]
    configs: [key]
    deploy: { update_config: { monitor: 100ms }, rollback_config: { monitor: 100ms } }
volumes: { data: {} }
secrets: { key: { file: key } }
configs: { key: { file: key } }
END
release() { # WORD
    export WORD=$1
    echo "key $1" >key
    printf 'FROM base:1\nRUN echo version %s >/version\n' "$1" >app/Dockerfile
}
ci() { SHOAL_ACCESS_TOKEN=$TOKEN shoal "${ON:-1}" "$@"; }
ci_docker() { DOCKER_BUILDKIT=0 DOCKER_CONFIG=$WORK/docker docker_on 1 "$@"; }
ci_api() { curl -gs -m 60 -w '\n%{http_code}\n' -H "Authorization: Bearer $TOKEN" --unix-socket 1/run/shoal.sock -X "$1" "http://shoal/$2" "${@:3}"; }
build() { printf '%s\n' "${@:2}" >app/Dockerfile; $1 image build -t shoal.alt/shop-try app; } # CLIENT LINE..

release hidden
expect_exit 0 shoal 1 stack deploy -c compose.yml blog
TOKEN=$(shoal 1 access grant ci --role deploy --stack shop --image base --port 8080 --token)
expect_success 'deploy.*--stack shop --image base --port 8080$' shoal 1 access ls
jq -n --arg t "Bearer $TOKEN" '{HttpHeaders: {Authorization: $t}}' >docker/config.json

say "-- its own stack"
for word in one two; do
    release $word
    expect_exit 0 ci stack deploy -c compose.yml shop
done
expect_success 'no changes' ci stack deploy -c compose.yml shop
expect_match_within 30 'key two' ci stack logs shop
expect_exit 0 ci stack rollback shop
expect_success WORD=one ci service inspect shop_web
expect_success grant:ci ci stack history shop
expect_success 'shop_web.* h[12] ' ci stack ps shop
expect_exit 0 ci service update --publish-add 8080:80 shop_web
expect_exit 0 ci service why shop_web
grep -q 'audit: POST /stacks/shop/deploy user=grant:ci ' 1/log || fail "the audit log does not name the grant"

say "-- what one grant has built is not run for another, nor for an admin"
expect_exit 0 ci stack deploy -c compose.yml shop
TOKEN=$(shoal 1 access grant next --role deploy --stack shop --image base --port 8080 --max-replicas 2 --token)
expect_success ' --max-replicas 2$' shoal 1 access ls
expect_error 'neither your grant nor an admin' ci stack deploy --no-build -c compose.yml shop
expect_success 'building' ci stack deploy -c compose.yml shop
expect_absent 'building' ci stack deploy -c compose.yml shop
expect_error '3 replicas, and its limit is 2' ci service scale shop_web=3
for name in next ci; do expect_exit 0 shoal 1 access revoke $name; done
expect_success 'building' shoal 1 stack deploy -c compose.yml shop
expect_error 'shop_web: a revoked grant has built' shoal 1 stack rollback shop
expect_error 'shop_web: a revoked grant has built' docker_on 1 service rollback shop_web
TOKEN=$(shoal 1 access grant ci --role deploy --stack shop --image base --port 8080 --token)
jq -n --arg t "Bearer $TOKEN" '{HttpHeaders: {Authorization: $t}}' >docker/config.json
expect_absent 'building' ci stack deploy -c compose.yml shop

say "-- a deploy that needs task identity does not begin without it"
sed 's|build: app|&\n    x-shoal: { identity: [a=b] }|' compose.yml >identity.yml
expect_error 'shop_web: .*identity enable' ci stack deploy -c identity.yml shop
expect_absent identity ci stack history shop

say "-- nothing of the node"
sed 's|^secrets: .*|secrets: { key: { external: true, name: blog_key } }|' compose.yml >other.yml
expect_error 'needs .--secret blog_key' ci stack deploy -c other.yml shop
expect_error 'does not have .--secret blog_key' ci service update --secret-add blog_key shop_web
expect_error 'local network needs the role admin' ci_docker network create -d bridge shop_local
expect_exit 0 docker_on 1 network create -d bridge blog_local
expect_error 'not found|No such network' ci_docker network rm blog_local
ON=2 expect_error 'use a manager' ci image build app

say "-- nothing of another stack, on any route"
task=$(shoal 1 service ps blog_web --format json | jq -r .ID)
count=0
while read -r method pattern; do
    case $pattern in
    stacks/*) name=blog ;; tasks/* | containers/*) name=$task ;; networks/*) name=blog_default ;;
    secrets/* | configs/*) name=blog_key ;; volumes/*) name=blog_data ;; operations/*) name=update:blog_web ;;
    images/* | distribution/*) name=private:1 ;; nodes/*) name=h1 ;; *) name=blog_web ;;
    esac
    path=${pattern//\*\*/*}
    OUT=$(ci_api "$method" "${path//\*/$name}")
    case "$method $pattern ${OUT##*$'\n'}" in
    *403 | GET\ nodes/?\ 200) ;;
    *\**) fail "$method /$pattern: $OUT" ;;
    *) [[ $pattern =~ ^(_ping|version|info|nodes|tasks|stacks/resolve|build|(services|networks|secrets|configs)(/create)?)$ &&
        ! $OUT =~ blog|hidden|SWMTKN ]] || fail "$method /$pattern: $OUT" ;;
    esac
    count=$((count + 1))
done < <(sed -nE 's/^    \{ "(GET|POST|PUT|DELETE)", "([^"]*)", ROUTE.*/\1 \2/p' "$ROUTES")
[ $count -gt 140 ] || fail "only $count routes were read"

say "-- builds have names, images and a cache of their own, and not the host's network"
expect_error 'does not have .--build base' ci image build -t base:1 app
expect_success 'does not have .--build base' ci_api POST 'images/base:1/tag?repo=base&tag=2'
expect_success 'outside grant' ci_api POST 'images/base:1/tag?repo=shoal.alt/shop-a&tag=80/b'
expect_error "host's network" ci image build --network host app
expect_error 'does not have .--image private' build ci 'FROM base:1' 'COPY --from=private:1 /etc/passwd /'
expect_error 'download it with RUN' build ci 'FROM base:1' 'ADD http://127.0.0.1:1/a /'
expect_error 'download it with RUN' build ci 'FROM base:1' 'ADD http://127.0.0.1:1/a.git /'
expect_exit 0 build 'shoal 1' 'FROM base:1' 'RUN --mount=type=cache,target=/c echo >/c/of-admin'
expect_exit 0 build ci 'FROM base:1' 'RUN --mount=type=cache,target=/c [ ! -e /c/of-admin ] && ip addr'
expect_absent "$(address 1)" ci image build --no-cache --build-arg http_proxy=http://127.0.0.1:1 app

say "-- Docker's client"
expect_exit 0 ci stack rm shop
sed -i 's/build: app/image: base:1/' compose.yml
for WORD in three four; do expect_exit 0 ci_docker stack deploy -c compose.yml shop; done
expect_prints shop ci_docker stack ls --format '{{.Name}}'
expect_match_within 30 'key two' ci_docker service logs shop_web
expect_error 'grant ci|already exists' ci_docker stack deploy -c compose.yml blog
expect_running 1 blog_web 1
say "a pipeline has one stack"
