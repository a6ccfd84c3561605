#!/usr/bin/env bash
# Through a mounted docker.sock, a container stays stopped until it is started, and each answer waits for its effect.
# shellcheck disable=SC2016 # jq and the containers expand
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq
cluster_up 4
make_image
cluster_join 3
expect_exit 0 docker_on 1 import "$WORK/image.tar" web:1

on() { echo "image: \"web:1\", deploy: {replicas: ${2:-1}, update_config: {monitor: 100ms}, placement: {constraints: [node.hostname==h$1]}}"; }
deploy() { expect_exit 0 shoal 1 stack deploy -c "$WORK/$1.yaml" "$1"; }
IDLE='restart: always, stop_signal: KILL, command: [sleep, 1d]'
SOCKET='volumes: ["/var/run/docker.sock:/var/run/docker.sock"]'
cat >"$WORK/shop.yaml" <<END
x-shoal: {survive: true}
services:
  db: {$(on 3), restart: always, container_name: db, command: [sh, -c, "trap 'sleep 1; echo flushed; exit 0' TERM; sleep 1d & wait"]}
  web: {$(on 4 2), restart: always, stop_grace_period: 1h, init: false, command: [sleep, 1d]}
  near: {$(on 4), restart: always, command: [sh, -c, "trap 'exit 7' USR1; trap 'exit 0' TERM; sleep 1d & wait"]}
  once: {$(on 2), restart: "no", stop_signal: KILL, command: [sh, -c, "echo ran; exec sleep 1d"]}
END
cat >"$WORK/tools.yaml" <<END
x-shoal: {survive: true}
services:
  backup: {$(on 4), $IDLE, $SOCKET, labels: {shoal.socket.control: "true"}}
  plain: {$(on 4), $IDLE, $SOCKET}
END
deploy shop
deploy tools

from() { # SERVICE PATH [OPTION..]
    shoal 4 exec "$(docker_on 4 ps -q --filter "name=tools_$1")" curl -gsS -m 100 --unix-socket /var/run/docker.sock "${@:3}" "http://docker$2"
}
post() { from "${2:-backup}" "/containers/$1" -X POST -o /dev/null -w '%{http_code}'; } # NAME/VERB [SERVICE]
field() { from backup "/containers/$1/json" | jq -r "$2"; }
names() { from backup "/containers/json?filters={\"name\":[\"^(db|shop-)\"],\"status\":[\"$1\"]}" | jq -r '.[].Names[0]' | sort | xargs; }
handles_signals() { from backup /containers/shop-near-1/top | holds '.Processes | any(.[-1] == "sleep 1d")'; }
expect_match_within 30 '^/db /shop-near-1 /shop-once-1 /shop-web-1 /shop-web-2$' names running

say "-- a stop by ID lasts on the program's own node too, and uses the signal that was asked for"
near=$(field shop-near-1 .Id)
for id in "$near" "${near:0:12}"; do
    expect_prints 204 post "$id/stop?signal=USR1"
    expect_prints 7 field "$id" .State.ExitCode
    expect_exit 0 why_says shop_near 'stopped it through docker.sock'
    expect_prints 204 post "$id/start"
    expect_prints true field "$id" .State.Running
    expect_within 30 handles_signals
done
expect_prints 400 post 'shop-near-1/stop?signal=NONE'
expect_prints 204 post "$near/restart"
expect_prints true field "$near" .State.Running

say "-- a stop by ID, as docker-volume-backup sends it, answers when the program has ended"
db=$(field db .Id)
expect_prints 403 post db/stop plain
expect_prints 204 post "$db/stop"
expect_prints '' docker_on 3 ps -q --filter name=shop_db
expect_prints /db names exited
expect_success flushed from backup '/containers/db/logs?stdout=1'
expect_prints 304 post db/stop
expect_prints 403 post db/start plain

say "-- one replica stops alone, in the time that was asked for; a worker needs no grant for its own node"
expect_prints 204 post 'shop-web-2/stop?t=0' plain
expect_prints '/shop-near-1 /shop-once-1 /shop-web-1' names running

say "-- they stay stopped under a new leader, and that is not hidden"
leads_another() { local now; now=$(leader "$1") && [ -n "$now" ] && [ "$now" != "$2" ]; } # MANAGER HOST
old=$(leader 1)
daemon_stop "$old"
other=$((old % 3 + 1))
expect_within 60 leads_another "$other" "$old"
daemon_start "$old"
expect_ready 1 1 2 3 4
expect_settled
expect_prints '/db /shop-web-2' names exited
expect_success 'shop_db .* 0/1' shoal 1 service ls
expect_success 'shop_web .* 1/2' shoal 1 service ls
run_command shoal 1 doctor
expect_match 'shop_db.*stopped it through docker.sock'

say "-- a start answers when the container runs, and the earlier ID still leads to it"
expect_prints 204 post "$db/start"
expect_prints 'true /db' field "$db" '"\(.State.Running) \(.Name)"'
expect_success sleep from backup "/containers/${db:0:12}/top"
expect_prints 304 post db/start

say "-- so does a restart, whatever the restart policy"
for name in db shop-once-1 shop-web-1; do
    before=$(field $name .Id)
    expect_prints 204 post "$name/restart?t=0"
    expect_prints true field $name ".State.Running and .Id != \"$before\""
    expect_success sleep from backup "/containers/$name/top"
done

say "-- a container that has ended by itself can be started, as Ofelia's job-run does"
expect_prints 204 post shop-once-1/kill
expect_match_within 30 '^false$' field shop-once-1 .State.Running
once=$(field shop-once-1 .Id)
expect_prints 204 post "$once/start"
expect_prints true field "$once" .State.Running

say "-- a stopped container is replaced if it is removed, as by an updater, or if its stack is deployed"
expect_prints 204 post db/stop
expect_prints 204 from backup /containers/db -X DELETE -w '%{http_code}'
expect_prints /shop-web-2 names exited
deploy shop
expect_running 1 shop_web 2

say "-- without a grant, a stop ends when the worker may not keep the task"
expect_prints 204 post shop-near-1/stop plain
expect_prints 204 post 'shop-web-1/stop?t=0'
expect_exit 0 shoal 1 node update --availability drain h4
expect_match_within 30 'pending' shoal 1 service ps shop_near
expect_why shop_web 'shop_web.1 .*stopped it through docker.sock'
expect_exit 0 shoal 1 node update --availability active h4
for name in shop_near tools_backup; do expect_running 1 $name 1; done

say "-- a container of the program's own node can be stopped without a manager"
expect_match_within 30 /shop-near-1 names running
expect_match_within 30 '^true$' field db .State.Running
near=$(field shop-near-1 .Id)
for i in 1 2 3; do daemon_kill $i; done
expect_prints 204 post "$near/stop"
expect_prints '' docker_on 4 ps -q --filter name=shop_near
