#!/usr/bin/env bash
# Services that publish ports share the ingress network, but reach each other by their common networks
# only: no names and no other ports by way of ingress. Published ports answer as before.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
need jq

task() { rows 1 "$1" | head -n 1 | cut -d ' ' -f 1; }
inside() { local name=$1; shift; shoal 1 exec "$(task "$name")" "$@"; }
create() { shoal 1 service create -d "$@" >/dev/null || fail "create $2"; }
addresses() { inside "$1" ip -o -4 addr show | awk '{ sub("/.*", "", $4); print $4 }'; }
# The second port is published by none of them.
SERVE='mkdir -p /www; echo inner >/www/index.html; httpd -p 6379 -h /www; exec httpd -f -p 80 -h /www'

cluster_up 2
make_image
cluster_join 1
for i in 1 2; do shoal $i image import "$WORK/image.tar" web:1 >/dev/null; done
for net in shop blog both; do shoal 1 network create $net >/dev/null || fail "network $net"; done
create --name db --constraint node.hostname==h1 --network shop -p 8081:80 web:1 sh -c "$SERVE"
# Each host numbers its egress subnet by itself. If blog started first, it would have far's address there, and reach itself.
expect_running 1 db 1
create --name far --constraint node.hostname==h2 --network shop -p 8084:80 web:1 sh -c "$SERVE"
create --name blog --constraint node.hostname==h1 --network blog --network both -p 8082:80 web:1 sh -c "$SERVE"
create --name mate --constraint node.hostname==h1 --network both -p 8083:80 web:1 sh -c "$SERVE"
for name in db far blog mate; do within 20 running 1 $name 1 || fail "$name does not run"; done

for port in 8081 8082 8083 8084; do
    for i in 1 2; do within 30 ask $i $port || fail "port $port of host $i does not answer"; done
done
fails_with "can't find|no servers could be reached" inside blog nslookup db || fail "blog resolves db, which is on another network"
for name in db far; do
    expect_exit 0 addresses $name
    expect_match '^10\.'
    for address in $OUT; do
        [ "$address" != 127.0.0.1 ] || continue
        fails_with '\((7|28)\)' inside blog curl -sS -m 1 "http://$address:6379/" ||
            fail "blog reaches $name at $address:6379"
    done
done
[ "$(inside blog curl -s -m 2 http://mate:6379/)" = inner ] || fail "blog does not reach mate, on their common network"
common=$(shoal 1 network inspect both | jq -r '.[0].IPAM.Config[0].Subnet' | cut -d . -f 1-3)
inside blog nslookup tasks.mate | grep '^Address' | tail -n 1 | grep -qF "$common." || fail "mate resolves to another network's address"
say ok
