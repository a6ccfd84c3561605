#!/usr/bin/env bash
# Details of Docker's behaviour that self-hosted platforms rely on.
set -eu
cd "$(dirname "$0")"
. ../lib_local.sh

local_up 2
cluster_join 1

say "-- the version, and hints that tools send unasked"
own=$("$SHOAL" --version | cut -d ' ' -f 2)
expect_success "^28\\..* $own\$" docker version -f '{{.Server.Version}} {{(index .Server.Components 1).Version}}'
expect_success "^shoal $own " shoal 1 version
expect_success 'MemorySwappiness' docker run --rm --memory-swappiness 60 web:1 echo
expect_success '^Api-Version: 1.49' curl -si --unix-socket "$WORK/1/run/shoal.sock" http://x/_ping

say "-- tasks of any node are inspected, on a network that was given only an IPv6 subnet"
expect_exit 0 docker network create -d overlay --ipv6 --subnet fd00:1::/64 six
expect_exit 0 shoal 1 service create -d --name web --mode global --network six --restart-delay 0s --stop-grace-period 0s web:1 sleep 1d
expect_running 1 web 2
format='{{.NodeID}} {{.Status.ContainerStatus.ContainerID}}'
for task in $(docker service ps -q web); do
    expect_prints "$(docker inspect --type task -f "$format" "$task")" docker inspect -f "$format" "$task"
done

say "-- a restart replaces a task, or leaves it alone"
old=$(docker ps -q -f name=web)
is_replaced() { [[ $(docker ps -q -f name=web) =~ ^[0-9a-z]+$ && ${BASH_REMATCH[0]} != "$old" ]]; }
expect_exit 0 docker restart "$old"
expect_within 60 is_replaced
expect_error 'service update --force' docker start "$old"
expect_exit 0 shoal 1 service create -d --name once --constraint node.hostname==h1 --restart-condition none web:1 sleep 1d
expect_running 1 once 1
expect_error 'service update --force' docker restart "$(docker ps -q -f name=once)"

say "-- an ended task is not meant to run"
expect_exit 0 docker kill "$(docker ps -q -f name=once)"
expect_match_within 30 '^Shutdown$' docker service ps --format '{{.DesiredState}}' once
expect_prints '' docker service ps -q -f desired-state=running once

say "-- hundreds of local networks, and links"
for i in $(seq 300); do expect_exit 0 shoal 1 network create --driver bridge "project$i"; done
serve db --network project300 --network-alias store
serve client --network project300 --link store:other
expect_exit 0 reaches client other db
serve legacy --hostname inside
serve linked --link legacy:alias
expect_exit 0 reaches linked inside legacy
