#!/usr/bin/env bash
# Standalone containers on an attachable network of the cluster, on a manager and on a worker.
set -eu
cd "$(dirname "$0")"
. ../lib_local.sh

local_up 2
cluster_join 1
worker() { ON=2 "$@"; }
ok docker network create -d overlay --attachable --subnet 10.50.0.0/24 app
ok docker network create -d overlay closed
ok shoal 1 service create -d --name site --network app --constraint node.hostname==h1 \
    --stop-grace-period 0s web:1 sh -c "$(web_server site)"
expect_running 1 site 1

say "-- a container reaches a service from a node that had no part in its network"
ok worker docker run --rm --network app web:1 curl -sf -m 20 --retry 5 --retry-all-errors http://site/
expect_match '^site '

say "-- containers and tasks find it by name"
worker serve far --network app --network-alias tool --ip 10.50.0.200 -p 8080:80
serve near
ok docker network connect app near
works() {
    eventually reaches near tool far
    eventually worker reaches far near near
    eventually host_reaches client "$(address 2):8080" far
    prints 10.50.0.200 worker address_of far app
}
works
ok reaches "$(docker ps -qf name=site)" far far

say "-- it survives restarts of itself and of the daemons"
ok worker docker restart far
works
for i in 2 1; do
    daemon_stop $i KILL
    daemon_return $i
    works
done

say "-- refusals"
for i in 1 2; do
    ON=$i expect_error 'not manually attachable' docker run --rm --network closed web:1 echo
    ON=$i expect_error 'network nowhere not found' docker run --rm --network nowhere web:1 echo
    ON=$i expect_error 'Address already in use' docker run --rm --network app --ip 10.50.0.200 web:1 echo
done
ok docker service rm site
expect_error 'in use by a container' docker network rm app

say "-- a node that leaves disconnects its containers from the cluster's networks only"
ok worker docker network connect bridge far
ok worker docker swarm leave
eventually worker has far '.NetworkSettings.Networks | keys == ["bridge"]'
ok host_reaches client "$(address 2):8080" far
ok docker network disconnect app near
eventually docker network rm app
