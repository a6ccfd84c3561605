#!/usr/bin/env bash
# Endpoints and links: what a request can say about them, and that an inspection is such a request.
# shellcheck disable=SC2016 # jq and the shells inside expand
set -eu
cd "$(dirname "$0")"
. ../lib_local.sh

as_request() { docker inspect "$1" | jq -cS '.[0] | .Config + {HostConfig, NetworkingConfig: {EndpointsConfig: .NetworkSettings.Networks}}'; }
recreate() { # NAME: as Watchtower does, with the slash that the name has in an inspection
    local before
    before=$(as_request "$1")
    expect_exit 0 docker rm -f "$1"
    expect_exit 0 api 1 POST "/containers/create?name=/$1" "$before"
    expect_json .Id
    expect_exit 0 docker start "$1"
    expect_prints "$(jq -cS 'del(.NetworkingConfig)' <<<"$before")" jq -cS 'del(.NetworkingConfig)' <<<"$(as_request "$1")"
}
idle() { expect_exit 0 docker run -d --stop-timeout 0 --name "$@" web:1 sleep 1d; }
MAC=02:00:00:12:34:56

local_up 1
expect_exit 0 docker network create shop
expect_exit 0 docker network create back

say "-- MAC addresses and names of interfaces"
serve db --network shop --mac-address $MAC --network-alias sql -p 127.0.0.1:8080:80 --restart always
serve web --network shop
expect_prints $MAC docker exec db cat /sys/class/net/eth0/address
expect_error "MAC address $MAC: container" docker run --rm --network shop --mac-address $MAC web:1 echo
expect_error 'must be a unicast address' docker create --mac-address 01:00:00:12:34:56 web:1 echo
expect_exit 0 docker network connect --driver-opt com.docker.network.endpoint.ifname=eth7 back web
expect_error 'must be 1 to 15' docker network connect --driver-opt com.docker.network.endpoint.ifname=lo back db
expect_exit 0 docker network connect --driver-opt com.docker.network.endpoint.ifname=lan back db
expect_exit 0 docker exec db cat /sys/class/net/lan/address
first=$(address_of db back IPAddress)
expect_exit 0 docker network disconnect back db
expect_exit 1 docker exec db cat /sys/class/net/lan/address
expect_exit 0 docker network connect back db
expect_prints "$first" address_of db back IPAddress
expect_exit 0 docker network disconnect back db
expect_error 'renaming interface to eth0: .* network shop' \
    docker network connect --driver-opt com.docker.network.endpoint.ifname=eth0 back db
expect_error 'option com.docker.odd of an endpoint' docker network connect --driver-opt com.docker.odd=1 back db

say "-- containers made from their inspections"
recreate db
recreate web
expect_prints $MAC address_of db shop MacAddress
expect_within 30 reaches web sql db
expect_exit 0 docker exec web cat /sys/class/net/eth7/address
expect_exit 0 docker stop web
expect_prints '' address_of web shop MacAddress # a generated one has not become fixed

say "-- shared networks"
idle host --network host
idle guest --network container:db
recreate host
recreate guest
expect_prints h1 docker exec host hostname
expect_prints "$(cat /etc/hosts)" docker exec host cat /etc/hosts
expect_prints "$(docker exec db hostname)" docker exec guest hostname
expect_error 'port publishing and the container type' docker create --network container:db -p 81 web:1 echo
expect_exit 0 api 1 POST /containers/create '{"Image": "web:1", "Cmd": ["echo"], "ExposedPorts": {"81/tcp": {}},
    "HostConfig": {"NetworkMode": "container:db", "Binds": ["/etc:/host:nocopy"]}}'
expect_json '.Warnings[0] | contains("nocopy has no effect")'
expect_exit 0 docker create --network container:db -P web:1 echo
expect_error 'cannot join own network' docker create --name me --network container:me web:1 echo
expect_error 'sharing network namespace' docker network connect back guest

expect_exit 0 docker create --name early --network container:late web:1 cat /etc/hostname /etc/resolv.conf
expect_error 'No such container: late' docker start early
expect_error 'early has not joined.*start it first' docker create --network container:early web:1 echo
idle late
expect_prints "$(docker exec late cat /etc/hostname /etc/resolv.conf)" docker start -a early
expect_has early ".HostConfig.NetworkMode == \"container:$(docker inspect -f '{{.Id}}' late)\""

say "-- links"
idle base
idle inner --network container:base
idle app --link inner:store
recreate app
expect_has app '.HostConfig.Links == ["/inner:/app/store"]'
expect_exit 0 docker exec app cat /etc/hosts
expect_match "^$(address_of base bridge).store"
expect_prints inner,app/store docker ps --no-trunc --format '{{.Names}}' -f name=inner
expect_prints /inner docker container inspect -f '{{.Name}}' app/store
expect_error 'remove it with --link' docker rm app/store
expect_exit 0 docker rm --link app/store
expect_has app '.HostConfig.Links == null'
expect_error 'No such container' docker container inspect app/store
