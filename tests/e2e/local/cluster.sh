#!/usr/bin/env bash
# Local networks and their containers are not disturbed when their host creates, joins or leaves a cluster.
set -eu
cd "$(dirname "$0")"
. ../lib_local.sh

local_up 2
ok docker network create net
serve web --network net -p 8080:80
serve app --network net
works() {
    ok reaches app web web
    ok host_reaches client "$(address 1):8080" web
    ok docker run --rm --network net web:1 curl -sf http://web/
}
publish() { # MANAGER: a service on that node, reached through host 1
    ok shoal "$1" service create -d --name site --constraint "node.hostname==h$1" --stop-grace-period 0s \
        -p 8090:80 web:1 sh -c "$(web_server site)"
    eventually host_reaches client "$(address 1):8090" site
}

say "-- init"
ok shoal 1 init --advertise-addr "$(address 1)"
publish 1
works
ok reaches app "$(address_of app net Gateway):8090" site
expect_error 'already allocated by service site' docker run --rm -p 8090:80 web:1 echo
expect_error 'already exists' docker network create -d overlay net
expect_error 'already exists' docker network create ingress

say "-- leave"
ok docker swarm leave --force
works
eventually sandboxes 2
prints '' host 1 ss -Hlnu 'sport = 7947'
ok docker run --rm -p 8090:80 web:1 echo

say "-- join"
ok shoal 2 init --advertise-addr "$(address 2)"
ok shoal 1 join --token "$(shoal 2 token worker -q)" --advertise-addr "$(address 1)" "$(address 2):2377"
publish 2
works

say "-- a worker's daemon restarts"
daemon_stop 1 KILL
daemon_return 1
eventually host_reaches client "$(address 1):8090" site
eventually reaches app web web
works
