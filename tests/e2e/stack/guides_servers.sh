#!/usr/bin/env bash
# Runs the guides that need a registry or a certificate authority. Host 2 stands in for Docker on the user's machine.
# shellcheck disable=SC2034 # the libraries read DAEMON_OPTIONS and REPLACE
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_acme.sh
. ../lib_guides.sh
. ../lib_image.sh

need jq python3 docker openssl caddy pebble pebble-challtestsrv
DAEMON_OPTIONS=(--registries "$WORK/registries.json")
echo "{\"insecure-registries\": [\"$(address 100):5000\"]}" >"$WORK/registries.json" # host 2 reads it when it starts
cluster_up 2
start_registry
HOSTS=1 cluster_join
mkdir "$WORK/shop"
cd "$WORK/shop"

IMAGE=$REGISTRY/followed # it needs a login
BASE=$(shell_layer)
CONFIG='{"Cmd": ["httpd", "-f"], "StopSignal": "SIGKILL"}'
push() { set_tag "$1" "$(add_image "$ARCH" "$BASE" "$(file_layer index.html <<<"$2")")"; } # TAG TEXT
REPLACE="s|registry.example[a-z./]*/web|$IMAGE|; s|login registry.example|login -u ann -p word $REGISTRY|
    s|service create|& --update-monitor 100ms|
    s,^docker build\|^shoal image send,DOCKER_HOST=unix://$WORK/2/run/shoal.sock &,"

guide registries use-a-private-registry
push 1 first
echo "services: {web: {image: '$IMAGE:1', deploy: {update_config: {monitor: 100ms}}}}" >compose.yaml
printf 'FROM %s:1\nCOPY compose.yaml /\n' "$IMAGE" >Dockerfile
run 3

guide registries send-an-image-from-your-computer
run 2
expect_exit 0 d image inspect web:2

guide registries deploy-a-new-build-under-the-same-tag
push 1 second
run 1
expect_tasks_print web 1 second cat index.html
expect_exit 0 shoal 1 service rm web shop_web

guide updates follow-a-tag
push stable first
run 1
push stable second
expect_exit 0 shoal 1 service refresh web
expect_tasks_print web 2 second cat index.html
run 4

guide https
cd "$WORK"
make_small_image caddy
expect_exit 0 shoal 1 image import image.tar localhost/caddy:1
acme_start "$(address 1)"
expect_exit 0 shoal 1 config create acme-ca acme.crt
get() { host client curl -sSf -m 10 --noproxy '*' --cacert "$1" --connect-to "::$(address 1):" https://app.example.com/; } # CA
REPLACE="s|--email|--image localhost/caddy:1 --acme https://$ACME:14000/dir --acme-ca acme-ca &|"
run 2
expect_match_within 90 second get trusted.crt
await
certificate own DNS:app.example.com
mv own.crt fullchain.pem
mv own.key key.pem
run 2
expect_match_within 90 second get fullchain.pem
guide_end
say "the guides work"
