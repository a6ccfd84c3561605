#!/usr/bin/env bash
# Local networks on a host in no cluster: addresses, names, isolation, connect and disconnect, bad input.
set -eu
cd "$(dirname "$0")"
. ../lib_local.sh

local_up 1
mkdir "$WORK/www"
echo 'outside ' >"$WORK/www/index.html"
host client busybox httpd -f -p 80 -h "$WORK/www" &
host 1 busybox httpd -f -p 81 -h "$WORK/www" &
expect_within 30 host_reaches 1 10.99.0.100 outside
expect_within 30 host_reaches 1 127.0.0.1:81 outside

say "-- the default network"
expect_prints $'bridge\nhost\nnone' docker network ls --format '{{.Name}}'
expect_error 'does not exist' host 1 ip link show shoal0
serve plain --add-host here:host-gateway
expect_has plain '.NetworkSettings | .IPAddress == "172.17.0.2" and .Networks.bridge.Gateway == "172.17.0.1"'
expect_prints 172.17.0.2 docker exec plain sed -n '$s/\t.*//p' /etc/hosts
expect_exit 0 host_reaches 1 172.17.0.2 plain
expect_exit 0 reaches plain 10.99.0.100 outside
expect_exit 0 reaches plain here:81 outside
expect_exit 0 unknown plain plain
serve linked --link plain:other
expect_exit 0 reaches linked other plain
expect_prints '' host 1 ss -Hlnu 'sport = 7947'

say "-- names and addresses on a network of the user"
expect_exit 0 docker network create --subnet 172.25.0.0/24 --gateway 172.25.0.254 --label team=a front
serve web --network front --network-alias www --ip 172.25.0.10
serve app --network front --link web:upstream
for name in web www web.front upstream 172.25.0.10; do expect_exit 0 reaches app $name web; done
expect_exit 0 reaches app 172.25.0.254:81 outside
expect_has front '.Scope == "local" and ([.Containers[].IPv4Address] | sort) == ["172.25.0.1/24", "172.25.0.10/24"]'
expect_prints front docker network ls -f label=team=a --format '{{.Name}}'
expect_prints $'app\nweb' docker ps -f network=front --format '{{.Names}}'
expect_exit 0 docker run --rm --network container:app web:1 curl -sf http://127.0.0.1/ http://www/
expect_match '^app '
expect_exit 0 docker rename web site
expect_exit 0 reaches app site web
expect_exit 0 unknown app web
expect_exit 0 docker rename site web

say "-- networks are isolated, also on a host that is a router"
host 1 sysctl -qw net.ipv4.ip_forward=1
host client ip route add 172.25.0.0/24 via "$(address 1)"
blocked 172.25.0.10 docker exec plain
blocked 172.25.0.10 host client
expect_exit 0 unknown plain web
expect_exit 0 docker network create --internal --subnet 172.27.0.0/16 --ip-range 172.27.5.8/29 back
serve db --network back
expect_prints 172.27.5.8 address_of db back
blocked 10.99.0.100 docker exec db

say "-- connect and disconnect"
expect_exit 0 docker network connect --alias store front db
expect_exit 0 reaches app store db
expect_exit 0 reaches db 10.99.0.100 outside
expect_error 'already exists in network front' docker network connect front db
was=$(address_of db front)
expect_exit 0 docker network disconnect front db
expect_exit 0 unknown app store
blocked "$was" docker exec app
blocked 10.99.0.100 docker exec db
expect_error 'is not connected to network front' docker network disconnect front db
expect_error 'Address already in use' docker network connect --ip 172.25.0.10 front db
expect_has db '.NetworkSettings.Networks | keys == ["back"]'

if [ -d /proc/sys/net/ipv6 ]; then
    say "-- IPv6"
    expect_exit 0 docker network create --ipv6 --subnet fd00:6::/64 six
    expect_exit 0 docker network connect --ip6 fd00:6::66 six db
    expect_exit 0 docker network connect six plain
    expect_within 30 docker exec plain curl -6 -sf -m 2 http://db/
    expect_within 30 host_reaches 1 '[fd00:6::66]' db
fi

say "-- a long name; a name that is another network's id"
long=job-$(printf 'x%.0s' {1..100})
expect_exit 0 api 1 POST /networks/create "{\"Name\": \"$long\", \"Driver\": \"bridge\"}"
expect_json '.Warning == ""'
id=$(jq -r .Id <<<"$OUT")
expect_exit 0 docker run --rm --network "$long" web:1 echo
expect_exit 0 docker network create "$id"
expect_prints "$long" docker network inspect --format '{{.Name}}' "$id"

say "-- links follow a container that is replaced"
expect_exit 0 docker network create linking
for network in linking bridge; do
    serve store --network $network
    serve cache --network $network
    joins=(--network "$network")
    [ $network != bridge ] || joins=() # older clients refuse a link together with that name
    serve user "${joins[@]}" --link store:alias --link cache
    expect_exit 0 docker exec user sh -c 'echo 192.0.2.7 printer >>/etc/hosts'
    expect_exit 0 docker kill cache
    expect_exit 0 docker rm -f store
    serve store --network $network
    expect_prints 1 docker exec user busybox grep -c printer /etc/hosts
    expect_exit 0 reaches user alias store
    expect_exit 0 unknown store alias
    serve next --network $network
    expect_exit 0 docker rm -f store
    expect_exit 0 docker rename next store
    expect_within 10 reaches user alias next
    expect_exit 0 docker rm -f user store cache
done

say "-- auxiliary addresses, and a network whose containers cannot reach each other"
expect_success 'must be an address in the subnet' api 1 POST /networks/create \
    '{"Name": "x", "IPAM": {"Config": [{"Subnet": "172.26.0.0/29", "AuxiliaryAddresses": {"a": "172.27.0.2"}}]}}'
expect_error 'enable_icc: must be true or false' docker network create -o com.docker.network.bridge.enable_icc=no x
expect_exit 0 docker network create --subnet 172.26.0.0/29 --aux-address printer=172.26.0.2 -o com.docker.network.bridge.enable_icc=false apart
expect_has apart '.IPAM.Config[0].AuxiliaryAddresses.printer == "172.26.0.2"'
serve one --network apart
serve two --network apart -p 8070:80
expect_prints 172.26.0.3 address_of one apart
expect_error 'auxiliary address' docker run --rm --network apart --ip 172.26.0.2 web:1 echo
blocked 172.26.0.4 docker exec one
expect_exit 0 host_reaches 1 172.26.0.4 two
expect_exit 0 reaches one 172.26.0.1:8070 two
expect_exit 0 docker rm -f one two
expect_exit 0 docker network rm apart linking

say "-- bad input creates nothing"
expect_error 'network nowhere not found' docker run --network nowhere web:1 echo
expect_error 'no configured subnet' docker run --network front --ip 172.26.0.1 web:1 echo
expect_error 'user defined networks only' docker run --network bridge --ip 172.17.0.9 web:1 echo
expect_error 'could not get container for absent' docker run --link absent web:1 echo
expect_error 'is already in use by container' docker run --name web web:1 echo
expect_error 'network with name front already exists' docker network create front
expect_error 'Pool overlaps.*network front' docker network create --subnet 172.25.0.0/16 x
expect_error 'hide the route 10.99.0.0/24' docker network create --subnet 10.99.0.0/24 x
expect_error 'must be bridge or overlay' docker network create -d macvlan x
expect_error 'not a swarm manager' docker network create -d overlay x
expect_error 'pre-defined' docker network rm bridge
expect_exit 0 api 1 DELETE /networks/front
expect_errors 403
expect_match 'has active endpoints'
expect_prints $'db\napp\nweb\nlinked\nplain' docker ps -a --format '{{.Names}}'

say "-- nothing is left"
expect_exit 0 docker rm -f db app web linked plain
expect_exit 0 docker network rm front
expect_exit 0 docker network prune -f
expect_prints $'bridge\nhost\nnone' docker network ls --format '{{.Name}}'
expect_within 30 sandboxes 0
one_gateway() { [ "$(host 1 ip -o link | grep -c ': sl-')" = 1 ]; }
expect_within 30 one_gateway
