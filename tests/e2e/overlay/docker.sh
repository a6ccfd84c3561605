#!/usr/bin/env bash
# dockerd on the same host, started after and before the daemon: containers of both reach the outside,
# published ports of both answer, and the host forwards nothing else.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
need jq iptables runc
. ../lib_overlay_firewalls.sh
packages_fetch docker.io containerd

task() { rows 1 out | head -n 1 | cut -d ' ' -f 1; }
goes_out() { shoal 1 exec "$(task)" curl -sf -m 2 "http://10.99.0.100:9000/"; }
dock() { on_machine 1 docker -H unix:///run/docker.sock "$@"; }
docker_goes_out() { dock exec first curl -sf -m 2 "http://10.99.0.100:9000/"; }
works() { # WHEN
    within 15 goes_out || fail "$1: containers of Shoal do not reach the outside"
    within 10 ask 1 8080 || fail "$1: a published port of Shoal does not answer"
    within 10 docker_goes_out || fail "$1: containers of Docker do not reach the outside"
    within 10 ask 1 8090 || fail "$1: a published port of Docker does not answer"
}
dockerd_start() {
    service_start 1 dockerd dockerd --data-root "$WORK/1/docker" --exec-root /run/docker --pidfile /run/docker.pid \
        --host unix:///run/docker.sock --storage-driver vfs --cgroup-parent "/$GROUP/docker"
    within 60 dock version || fail "dockerd does not start: $(tail -n 3 "$WORK/1/dockerd.log")"
}

cluster_up 1
make_image
cluster_join 1
mkdir -p "$WORK/www" && echo outside >"$WORK/www/index.html"
setsid ip netns exec "$CLUSTER-client" busybox httpd -f -p 9000 -h "$WORK/www" &
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null
shoal 1 service create -d --name out web:1 sleep 1d >/dev/null
shoal 1 service create -d --name web -p 8080:80 web:1 sh -c "$(web_server shoal)" >/dev/null
within 20 running 1 out 1 && within 20 running 1 web 1 || fail "services do not run"
within 10 goes_out && within 10 ask 1 8080 || fail "before Docker"

packages_install 1 docker.io containerd
dockerd_start
dock import "$WORK/image.tar" web:1 >/dev/null
dock run -d --restart always --name first web:1 sleep 1d >/dev/null
dock run -d --restart always --name second -p 8090:80 web:1 sh -c "$(web_server docker)" >/dev/null
works "dockerd started"
daemon_kill 1
daemon_start 1
works "daemon restarted"
service_stop 1 dockerd
dockerd_start
works "dockerd restarted"
dock rm -f first second >/dev/null
say ok
