#!/usr/bin/env bash
# Published ports of standalone containers: addresses, ranges, UDP, -P, and ports that are in use.
set -eu
cd "$(dirname "$0")"
. ../lib_local.sh

local_up 1 socat
HERE=$(address 1)
ports() { docker port "$@" | tr -d '[]' | LC_ALL=C sort; } # clients differ in brackets and order

say "-- all addresses, or one"
serve web -p 8080:80
expect_exit 0 host_reaches client "$HERE:8080" web
expect_exit 0 host_reaches 1 localhost:8080 web
expect_exit 0 host_reaches 1 172.17.0.1:8080 web # where Testcontainers looks
expect_prints $'80/tcp -> 0.0.0.0:8080\n80/tcp -> :::8080' ports web
expect_success '^0.0.0.0:8080->80/tcp, \[?::]?:8080->80/tcp$' docker ps -f publish=8080 --format '{{.Ports}}'
serve private -p 127.0.0.1:8081:80
expect_exit 0 host_reaches 1 127.0.0.1:8081 private
blocked "$HERE:8081" host client
serve public -p "$HERE:8081:80"
expect_exit 0 host_reaches client "$HERE:8081" public
expect_exit 0 host_reaches 1 127.0.0.1:8081 private
if [ -d /proc/sys/net/ipv6 ]; then
    host 1 ip addr add fd00:99::1/64 dev eth0 nodad
    host client ip addr add fd00:99::100/64 dev eth0 nodad
    serve six -p '[fd00:99::1]:8081:80'
    expect_within 30 host_reaches client '[fd00:99::1]:8081' six
    expect_within 30 host_reaches client '[fd00:99::1]:8080' web
    serve loopback -p '[::1]:8081:80'
    expect_within 30 host_reaches 1 '[::1]:8081' loopback
    blocked '[::1]:8080' host 1
fi

say "-- containers reach published ports of their host"
for from in private web; do
    expect_exit 0 reaches $from 172.17.0.1:8080 web
    expect_exit 0 reaches $from "$HERE:8080" web
done

say "-- thousands of ports"
serve wide -p 20001-23000:1-3000
expect_exit 0 host_reaches client "$HERE:20080" wide
expect_error 'allocated by container wide' docker run --rm -p 23000:80 web:1 echo
expect_exit 0 docker rm -f wide

say "-- ranges and automatic ports"
serve range -p 8080-8085:80 -p 9000-9001:79-80
expect_prints $'0.0.0.0:8082\n0.0.0.0:9001\n:::8082\n:::9001' ports range 80
expect_exit 0 host_reaches client "$HERE:9001" range
serve all -P --expose 80
port=$(docker port all 80 | sed -n 's/^0.0.0.0://p')
expect_exit 0 docker restart all
expect_within 30 host_reaches client "$HERE:$port" all

say "-- UDP: a sender with a fixed port follows the container"
answers() { echo | host client socat -t 0.3 - "UDP:$HERE:5300,sourceport=5301" | grep -qx "$1"; }
for name in first second; do
    expect_exit 0 docker run -d --name udp -p 5300:53/udp web:1 socat UDP-RECVFROM:53,fork "SYSTEM:read l; echo $name"
    expect_within 30 answers $name
    expect_exit 0 docker rm -f udp
done

say "-- a server that listens only on the address of its host name"
# shellcheck disable=SC2016 # the container's shell expands it
expect_exit 0 docker run -d --name named -p 8090:80 -p 5300:53/udp web:1 sh -c 'bind=bind=$(busybox hostname -i),fork
    socat UDP-RECVFROM:53,$bind "SYSTEM:read l; echo named" &
    socat TCP-LISTEN:81,$bind "SYSTEM:echo closed" &
    exec socat TCP-LISTEN:80,$bind "SYSTEM:echo \$SOCAT_PEERADDR"'
expect_match_within 30 "^$(address 100)\$" host client socat -u "TCP:$HERE:8090" -
expect_within 30 answers named
egress=$(docker exec named ip -4 -o addr show egress0 | awk '{ sub("/.*", "", $4); print $4 }')
expect_error 'refused' host 1 socat -u "TCP:$egress:81" -
expect_exit 0 docker rm -f named

say "-- UDP: datagrams that come before the server do not spoil their flow"
expect_exit 0 docker run -d --name udp --stop-timeout 0 -p 5300:53/udp web:1 sleep 1d
expect_exit 1 answers late
expect_exit 0 docker exec -d udp socat UDP-RECVFROM:53,fork "SYSTEM:read l; echo late"
expect_within 10 answers late
expect_exit 0 docker rm -f udp

say "-- a port in use is named with its owner"
expect_error 'Bind for 0.0.0.0:8080 failed: port is already allocated by container web' \
    docker run --name late -p 8080:80 web:1 sh -c "$(web_server late)"
expect_has late '.State.Status == "created" and (.State.Error | test("allocated")) and .NetworkSettings.IPAddress == ""'
host 1 busybox httpd -f -p 7000 -h "$WORK" &
expect_within 30 host 1 curl -s http://127.0.0.1:7000/
expect_error 'address already in use by a program' docker run --rm -p 7000:80 web:1 echo
expect_error 'cannot assign requested address' docker run --rm -p 10.99.0.77:7001:80 web:1 echo
expect_error 'tcp or udp' docker run --rm -p 7001:80/sctp web:1 echo
expect_exit 0 docker run --rm --network host -p 7001:80 web:1 echo
expect_match 'Published ports are discarded'
expect_exit 0 docker stop web
expect_prints '' docker port web
expect_exit 0 docker start late
expect_within 30 host_reaches client "$HERE:8080" late

say "-- the same with shoal"
expect_exit 0 shoal 1 network create -d bridge --subnet 172.25.0.0/24 net
expect_exit 0 shoal 1 run -d --name own --network net --ip 172.25.0.9 --network-alias mine --restart on-failure:3 \
    -p "$HERE:9100-9101:79-80" web:1 sh -c "$(web_server own)"
expect_within 30 host_reaches client "$HERE:9101" own
expect_has own '.HostConfig.RestartPolicy == {"Name": "on-failure", "MaximumRetryCount": 3}'
expect_exit 0 shoal 1 network connect --alias other net late
expect_exit 0 reaches late mine own
expect_exit 0 reaches late 172.25.0.9 own
expect_exit 0 reaches own other late
expect_exit 0 shoal 1 network disconnect net late
expect_has late '.NetworkSettings.Networks | keys == ["bridge"]'
expect_exit 0 shoal 1 ps
expect_match "own .*$HERE:9101->80/tcp"
expect_exit 0 shoal 1 network ls
expect_match 'net +bridge +172.25.0.0/24'
expect_error 'must be like 80' shoal 1 run -p 1-2:1-3 web:1 echo
expect_error "restart policy: unknown policy 'sometimes'" shoal 1 run --restart sometimes web:1 echo
