#!/usr/bin/env bash
# Restart policies, and what standalone containers keep when the daemon or the machine restarts.
set -eu
cd "$(dirname "$0")"
. ../lib_local.sh

local_up 1

say "-- policies"
expect_exit 0 docker run -d --name twice --restart on-failure:2 web:1 sh -c 'echo ran; exit 3'
expect_exit 0 docker run -d --name fine --restart on-failure web:1 echo
expect_exit 0 docker run -d --name loop --restart unless-stopped web:1 echo
expect_within 30 object_has twice '.State.Status == "exited" and .RestartCount == 2'
expect_prints $'ran\nran\nran' docker logs twice
expect_within 30 object_has fine '.State.Status == "exited" and .RestartCount == 0'
expect_within 30 object_has loop '.State.Restarting and .RestartCount > 2'
expect_exit 0 docker stop loop
expect_within 30 object_has loop '.State.Status == "exited"'

expect_exit 0 docker network create net
serve web --network net --restart unless-stopped -p 8080:80
serve app --network net
expect_exit 0 docker update --restart always app
expect_exit 0 docker update --cpu-shares 512 app
serve once --network net -p 8081:80
serve brief --network net --rm
expect_error AutoRemove docker update --restart always brief
ADDRESS=$(address_of web net)
works() {
    expect_within 30 reaches app web web
    expect_within 30 host_reaches client "$(address 1):8080" web
    expect_prints "$ADDRESS" address_of web net
}
pid_of() { docker inspect -f '{{.State.Pid}}' "$1"; }

say "-- names and ports work while the daemon is stopped"
app=$(pid_of app)
daemon_stop 1 TERM
expect_exit 0 nsenter -t "$app" -n busybox nslookup -type=a web 127.0.0.11
expect_exit 0 host_reaches client "$(address 1):8080" web
daemon_return 1
works
expect_prints "$app" pid_of app

say "-- containers exit while no daemon runs"
pids=("$(pid_of web)" "$(pid_of once)" "$(pid_of brief)")
daemon_stop 1 KILL
kill -9 "${pids[@]}"
daemon_return 1
works
expect_within 30 sandboxes 2
is_gone() { fails_with '[Nn]o such object' docker inspect "$1"; }
expect_within 30 is_gone brief
expect_error 'Address already in use' docker run --rm --network net --ip "$(address_of app net)" web:1 echo

say "-- the daemon is killed during starts and exits"
for pause in 0.05 0.1 0.2; do
    clients=()
    for _ in 1 2 3; do
        docker run -d -l burst --network net -p 80 web:1 echo >/dev/null 2>&1 &
        clients+=($!)
    done
    sleep $pause # any moment must do
    daemon_stop 1 KILL
    wait "${clients[@]}" || true
    daemon_return 1
done
expect_within 30 sandboxes 2
one_port() { [ "$(host 1 nft list map inet shoal_egress ports4 | grep -c 'tcp \.')" = 1 ]; }
expect_within 30 one_port

# The kernel's state and the run directory are lost.
boot() {
    kill -9 "$(cat "$WORK/1/mounts.pid")"
    expect_within 30 group_gone "/$GROUP/h1"
    ip -n "$CLUSTER-sw" link del p1
    ip netns del "$CLUSTER-1"
    rm -rf "$WORK/1/run" "$WORK/1/mounts.pid"
    wire 1 "$(address 1)"
    host client ip neigh flush all
    daemon_return 1
    works
    expect_prints $'app\nweb' docker ps --format '{{.Names}}'
}
say "-- the machine shuts down and boots"
expect_exit 0 docker stop app
daemon_stop 1 PWR
boot
say "-- the power fails; the next daemon has another run directory"
expect_exit 0 docker create --name guest --network container:web web:1 curl -sf http://127.0.0.1/
host_kill 1
# shellcheck disable=SC2034 # lib_cluster.sh uses it
DAEMON_OPTIONS=(--run-dir "$WORK/1/run/moved" --socket "$WORK/1/run/shoal.sock")
boot
expect_success '^web ' docker start -a guest
