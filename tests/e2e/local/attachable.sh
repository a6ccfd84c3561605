#!/usr/bin/env bash
# Standalone containers on an attachable network of the cluster, on a manager and on a worker.
set -eu
cd "$(dirname "$0")"
. ../lib_local.sh

local_up 2
cluster_join 1
worker() { ON=2 "$@"; }
expect_exit 0 docker network create -d overlay --attachable --subnet 10.50.0.0/24 --ip-range 10.50.0.64/27 app
expect_exit 0 docker network create -d overlay closed
expect_exit 0 shoal 1 service create -d --name site --network app --constraint node.hostname==h1 \
    --stop-grace-period 0s web:1 sh -c "$(web_server site)"
expect_running 1 site 1
expect_has "$(docker ps -qf name=site)" '.HostConfig | has("Init") and .Init == null and .PidsLimit == null'
expect_exit 0 docker network inspect --verbose app
expect_json '.[0] | [.Containers[].Name] == [.Services.site.Tasks[].Name] and (.Services.site.VIP | startswith("10.50.0."))'

say "-- a container reaches a service from a node that had no part in its network"
expect_exit 0 worker docker run --rm --network app web:1 curl -sf -m 20 --retry 5 --retry-all-errors http://site/
expect_match '^site '

say "-- containers and tasks find it by name"
worker serve far --network app --network-alias tool --ip 10.50.0.200 -p 8080:80
serve near
expect_exit 0 docker network connect app near
works() {
    expect_within 30 reaches near tool far
    expect_within 30 worker reaches far near near
    expect_within 30 host_reaches client "$(address 2):8080" far
    expect_exit 0 address_of near app
    expect_match '^10\.50\.0\.(6[4-9]|[78][0-9]|9[0-5])$'
    expect_prints 10.50.0.200 worker address_of far app
}
works
expect_exit 0 reaches "$(docker ps -qf name=site)" far far

say "-- it survives restarts of itself and of the daemons"
expect_exit 0 worker docker restart far
works
for i in 2 1; do
    daemon_stop $i KILL
    daemon_return $i
    works
done

say "-- a network without a driver takes containers"
expect_exit 0 api 1 POST /networks/create '{"Name": "plain"}'
expect_exit 0 docker run --rm --network plain web:1 echo

say "-- a container that does not run takes new settings for a network that it names"
expect_exit 0 docker create --name later --network app web:1 echo
expect_exit 0 docker network connect --alias soon app later
expect_has later '.NetworkSettings.Networks.app.Aliases[0] == "soon"'
DOCKER_API_VERSION=1.41 expect_has later '.NetworkSettings.Networks.app.Aliases == ["soon", .Id[:12]]'
expect_exit 0 docker rm later
expect_error 'is already attached to network app' docker network connect app near

say "-- refusals"
for i in 1 2; do
    ON=$i expect_error 'not manually attachable' docker run --rm --network closed web:1 echo
    ON=$i expect_error 'network nowhere not found' docker run --rm --network nowhere web:1 echo
    ON=$i expect_error 'Address already in use' docker run --rm --network app --ip 10.50.0.200 web:1 echo
done
expect_exit 0 docker network create -d bridge here
expect_error 'here cannot be used with services' shoal 1 service create -d --name lost --network here web:1
expect_error 'here cannot be used with services' shoal 1 service update -d --network-add here site
expect_exit 0 docker service rm site
expect_error 'in use by a container' docker network rm app

say "-- a node that leaves disconnects its containers from the cluster's networks only"
expect_exit 0 worker docker network connect bridge far
expect_exit 0 worker docker swarm leave
expect_within 30 worker object_has far '.NetworkSettings.Networks | keys == ["bridge"]'
expect_exit 0 host_reaches client "$(address 2):8080" far
expect_exit 0 docker network disconnect app near
expect_within 30 docker network rm app
