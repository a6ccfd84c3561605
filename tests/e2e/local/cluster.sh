#!/usr/bin/env bash
# Local networks and their containers are not disturbed when their host creates, joins or leaves a cluster.
set -eu
cd "$(dirname "$0")"
. ../lib_local.sh

local_up 2
expect_exit 0 docker network create net
serve web --network net -p 8080:80
serve app --network net
works() {
    expect_exit 0 reaches app web web
    expect_exit 0 host_reaches client "$(address 1):8080" web
    expect_exit 0 docker run --rm --network net web:1 curl -sf http://web/
}
publish() { # MANAGER: a service on that node, reached through host 1
    expect_exit 0 shoal "$1" service create -d --name site --constraint "node.hostname==h$1" --stop-grace-period 0s \
        -p 8090:80 web:1 sh -c "$(web_server site)"
    expect_within 30 host_reaches client "$(address 1):8090" site
}

say "-- init"
expect_exit 0 shoal 1 init --advertise-addr "$(address 1)"
publish 1
works
expect_exit 0 reaches app "$(address_of app net Gateway):8090" site
expect_error 'already allocated by service site' docker run --rm -p 8090:80 web:1 echo
expect_error 'already exists' docker network create -d overlay net
expect_error 'already exists' docker network create ingress

say "-- leave"
expect_exit 0 docker swarm leave --force
works
expect_within 30 sandboxes 2
expect_prints '' host 1 ss -Hlnu 'sport = 7947'
expect_exit 0 docker run --rm -p 8090:80 web:1 echo

say "-- join"
expect_exit 0 shoal 2 init --advertise-addr "$(address 2)"
expect_exit 0 shoal 1 join --token "$(shoal 2 token worker -q)" --advertise-addr "$(address 1)" "$(address 2):2377"
publish 2
works

say "-- a worker's daemon restarts"
daemon_stop 1 KILL
daemon_return 1
expect_within 30 host_reaches client "$(address 1):8090" site
expect_within 30 reaches app web web
works
