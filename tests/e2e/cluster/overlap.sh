#!/usr/bin/env bash
# A host inside the ingress network, with a route to all of the pool, joins; one command mends the overlap.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

cluster_up 2
make_small_image
host 2 ip addr add 10.255.0.9/24 dev eth0
host 2 ip route add 10.0.0.0/8 via 10.99.0.254
shoal 1 init --advertise-addr "$(address 1)" >/dev/null
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null
shoal 1 service create -d --name web --constraint node.hostname==h1 --stop-grace-period 1s -p 8080:80 \
    web:1 sh -c "$(web_server web)" >/dev/null

expect_success 'warning: .*10.255.0.9 is in the ingress network' \
    shoal 2 join --token "$(shoal 1 token worker -q)" --advertise-addr "$(address 2)" "$(address 1):2377"
expect_within 60 ask 1
expect_error 'published ports are closed' shoal 1 doctor
expect_absent '^10.255.0.0/16' host 2 ip route

expect_exit 0 shoal 1 network create --ingress ingress
expect_within 60 ask 2
expect_within 60 ask 1
expect_success '^198\.18\.' host 2 ip route
expect_within 60 prints_no '^10\.255\.' host 1 ip route
expect_within 60 prints_no overlaps shoal 1 doctor
