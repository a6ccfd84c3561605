#!/usr/bin/env bash
# --api-access discover: a socket for each task, on a worker and on a manager.
set -eu
cd "$(dirname "$0")"
. ../lib_task.sh

pair_up
# import NAME HOST [OPTION..]: web:1, which has no /var, and what is in $WORK/more
import() {
    tar -cf "$WORK/more.tar" -C "$WORK/root" . -C "$WORK/more" var
    expect_exit 0 docker_on "$2" import "${@:3}" "$WORK/more.tar" "$1"
}
mkdir -p "$WORK/more/var/run"
import folder:1 1 -c 'LABEL shoal.api-access=discover'
rmdir "$WORK/more/var/run"
ln -s /run "$WORK/more/var/run"
import link:1 1

create() { expect_exit 0 shoal 1 service create -d --stop-grace-period 0s --name "$1" --constraint "node.hostname==h$2" "${@:3}" sleep 1d; }
declare -A TASKS # by service
CURL=(curl -sS -m 30 --unix-socket /var/run/docker.sock)
from() { shoal 1 exec "${TASKS[$1]}" "${CURL[@]}" "${@:3}" "http://docker$2"; } # SERVICE PATH [OPTION..]
from_sidecar() { shoal 2 exec "locked.1.${TASKS[locked]}.side" "${CURL[@]}" "http://docker$1"; }
expect_all_discover() {
    local service
    for service in missing locked folder; do expect_match_within 60 '"Name": ?"plain"' from "$service" /services; done
    expect_match_within 60 '"Name": ?"plain"' from_sidecar /services
}

say "-- /var/run may be missing, a link or a folder; the root read-only; the user anyone"
echo kept >"$WORK/file"
create plain 1 -e WORD=marker folder:1
create missing 2 --api-access discover --read-only web:1
create locked 2 --api-access discover --read-only --user 1000 --mount type=tmpfs,target=/run \
    --sidecar 'name=side,image=web:1,args=sleep 1d' link:1
create moved 2 --api-access discover --mount "type=bind,ro,src=$WORK/file,dst=/file" link:1
cat >"$WORK/stack.yml" <<'END'
version: "3.8"
services:
  app:
    image: folder:1
    labels: {shoal.api-access: discover}
    deploy: {replicas: 0}
END
expect_exit 0 shoal 1 stack deploy -d -c "$WORK/stack.yml" shop
expect_within 30 object_has shop_app '.Spec.TaskTemplate.ContainerSpec.Labels["shoal.api-access"] == "discover"'
expect_exit 0 docker service create -d --no-resolve-image --name folder --constraint node.hostname==h1 \
    --container-label shoal.api-access=discover --stop-grace-period 1h folder:1 sleep 1d
for service in plain missing locked moved folder; do
    expect_running 1 "$service" 1
    TASKS[$service]=$(docker service ps -q --no-trunc "$service")
done
expect_all_discover

say "-- it has the role discover, and an image's label grants nothing"
for service in missing folder; do
    expect_absent marker from "$service" /services
    expect_prints 403 from "$service" /services/plain -X DELETE -o /dev/null -w '%{http_code}'
    expect_prints 403 from "$service" /services/plain/logs?stdout=1 -o /dev/null -w '%{http_code}'
done
expect_match_within 30 "task:missing\.${TASKS[missing]}" cat "$WORK/1/log"
expect_exit 7 from plain /_ping

say "-- a task has a limited number of connections"
follow() { # HOST TASK FILE: the events
    curl -sN -D - --unix-socket "$WORK/$1/run/task-api/$2" http://docker/events >"$3" &
}
have_answers() { [ "$(grep -lE "$1" "$WORK"/follower.* | wc -l)" -ge "$2" ]; } # PATTERN COUNT
followers=() task=${TASKS[missing]}
for i in $(seq 1 40); do
    follow 2 "$task" "$WORK/follower.$i"
    followers+=($!)
done
expect_within 60 have_answers '^HTTP/1.1 (200|503)' 40
expect_within 30 have_answers 'a task may have 32' 8
expect_prints OK from locked /_ping
expect_exit 0 shoal 1 network create news
expect_within 30 have_answers '"name": ?"news"' 1
kill "${followers[@]}" 2>/dev/null || true # some have ended
expect_match_within 30 '^OK$' from missing /_ping

say "-- the socket outlasts the daemons, which replace no other mount"
expect_exit 0 shoal 1 exec "${TASKS[moved]}" sh -c \
    'mkdir /other && busybox ln -s /file /other/docker.sock && busybox ln -sfn /other /var/run'
worker_restart KILL
daemon_restart 1 TERM
expect_all_discover # in the same tasks, whose containers start only once
expect_prints kept shoal 2 exec "${TASKS[moved]}" cat /file

say "-- access ends when the task is told to stop, and the socket with its container"
task=${TASKS[folder]}
follow 1 "$task" "$WORK/last"
follower=$!
expect_within 30 grep -q '^HTTP/1.1 200' "$WORK/last"
expect_exit 0 shoal 1 service update -d --api-access none folder
expect_within 30 ended "$follower"
expect_success 'no access to the API any more' shoal 1 exec "$task" "${CURL[@]}" http://docker/services
task=${TASKS[missing]}
expect_exit 0 shoal 1 service rm missing
expect_within 30 test ! -e "$WORK/2/run/task-api/$task"
