#!/usr/bin/env bash
# Devices and privileges on the nodes that allow them, seccomp profiles, and ports on one address or interface.
set -eu
cd "$(dirname "$0")"
. ../lib_task.sh

pair_up
create() { expect_exit 0 shoal 1 service create --detach --stop-signal KILL --name "$@"; }

say "-- a node must allow devices and privileges"
create device --device /dev/zero:/dev/mine web:1 sleep 1d
create root --privileged web:1 sleep 1d
expect_why device "needs the option --allow-device /dev/zero on 2 of 2 nodes"
worker_restart TERM --allow-device '/dev/ze*'
expect_running 1 device 1
expect_exit 0 shoal 1 exec device.1 sh -c 'test -c /dev/mine'
expect_why root "needs the option --allow-privileged on 2 of 2 nodes"
worker_restart TERM --allow-privileged
expect_running 1 root 1
expect_success 'Seccomp:.0' shoal 1 exec root.1 cat /proc/self/status

say "-- a seccomp profile, and ports on one address"
echo '{"defaultAction": "SCMP_ACT_ALLOW", "syscalls": [{"names": ["symlink", "symlinkat"], "action": "SCMP_ACT_ERRNO"}]}' >"$WORK/profile"
ip -n "$CLUSTER-1" addr add 10.99.0.51/24 dev eth0
create web --seccomp "$WORK/profile" --constraint node.hostname==h1 \
    -p 127.0.0.1:8080:80 -p 10.99.0.51:8081:80 -p eth0:8082:80 -p other0:8083:80 \
    -p published=8084,target=80,mode=host,address=10.99.0.51 web:1 sh -c "$(web_server hello)"
expect_running 1 web 1
expect_error 'not permitted' shoal 1 exec web.1 busybox ln -s / /link
closed() { ! ask "$@" >/dev/null || fail "port $2 is open at $(address "$1")"; }
expect_within 20 ask 51 8081
expect_within 20 ask 2 8082
expect_within 20 ask 51 8084
expect_within 20 host 2 curl -sf -m 2 http://127.0.0.1:8080/
for port in 8080 8081 8083 8084; do closed 1 $port; done

say "-- an update by Docker's client keeps the addresses, ours changes them"
expect_exit 0 docker_on 1 service update --detach --no-resolve-image --label-add a=b web
expect_success '127\.0\.0\.1:8080->80' shoal 1 service ls
expect_exit 0 shoal 1 service update --detach --publish-add 8081:80 --publish-rm 8083:80 web
expect_within 60 ask 1 8081
closed 1 8080
