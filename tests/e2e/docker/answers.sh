#!/usr/bin/env bash
# Programs that compare answers, or clean up, find what Docker has: every member, each field as they sent it,
# and a known answer from an object that is being removed. The programs beside this script say more.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq python3
run() { PYTHONDONTWRITEBYTECODE=1 timeout 200 python3 "$1" "$WORK/1" || fail "$1 ended with $?"; }
jq -n '{"insecure-registries": ["10.9.0.0/16", "plain.lan:5000"], "proxies": {"https-proxy": "http://ann:word@127.0.0.1:9"}}' >"$WORK/registries.json"
# shellcheck disable=SC2034 # lib_cluster.sh uses it
DAEMON_OPTIONS=(--registries "$WORK/registries.json")
cluster_up 1
make_small_image
ip -n "$CLUSTER-1" route del default
cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" localhost/web:1

run answers_members.py
run answers_read_back.py
run answers_removal.py
say "ok"
