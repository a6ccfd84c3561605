#!/usr/bin/env bash
# Clients that know only a name follow it to another provider.
set -eu
: "${SHOAL_BUILD:?build directory}" "${SHOAL_SOURCE:?source directory}"
shoal=$SHOAL_BUILD/shoal
. "$SHOAL_SOURCE/tests/e2e/lib_verdict.sh"
need_privileges
[ -x "$shoal" ] || skip "this build has no $shoal"
unshare -n true 2>/dev/null || skip "network namespaces cannot be made here"
for tool in crun conmon nft busybox; do
    command -v "$tool" >/dev/null || skip "$tool is not installed"
done
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

cat >add <<'EOT'
#!/bin/sh
echo "$QUERY_STRING" >>/www/values && printf 'Content-Type: text/plain\r\n\r\n'
EOT
cat >stack.yml <<'EOT'
services:
  store:
    image: lab:1
    command: httpd -f -h /www
    configs: [{source: add, target: /www/cgi-bin/add, mode: 0755}]
    ports: ["8080:80"]
    deploy: {placement: {constraints: [node.hostname==h1]}}
configs: {add: {file: add}}
EOT
# After the first list, only those through h1 count.
cat >name.txt <<'EOT'
cluster managers=1 workers=1
internet subnet=203.0.113.0/24
site west subnet=172.31.0.0/20 nodes=h2 nat=one-to-one
setup shoal node update --availability drain h1
setup shoal address create --hook public shop.test
setup shoal node update --availability active h1
data store address=shop.test clients=1
data store write GET /cgi-bin/add?$N
data store list wget -q -O - http://$ADDRESS:8080/values && echo $ADDRESS >>/seen && [ $ADDRESS = 203.0.113.1 -o $(wc -l </seen) = 1 ]
at 0s shoal node update --availability drain h2
EOT
"$shoal" chaos lab --seed 1 --stack stack.yml name.txt || fail "the clients have not followed the name"
