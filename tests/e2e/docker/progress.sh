#!/usr/bin/env bash
# The stock docker client waits for services as people type its commands: without -d and --replicas,
# with and without a terminal. Each command returns by itself, with exit status 0.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq docker script
export DOCKER_CONFIG=$WORK/docker-config DOCKER_HOST=unix://$WORK/1/run/shoal.sock
cluster_up 2
make_small_image
cluster_join 1
docker import "$WORK/image.tar" web:1 >/dev/null
docker tag web:1 web:2

# returns COMMAND..: within a minute, with exit status 0; both ways
plainly() { timeout 60 "$@" >"$WORK/out" 2>&1 || fail "$*: exit status $?: $(tail -n 3 "$WORK/out")"; }
at_a_terminal() {
    timeout 60 script -qec "$*" /dev/null >"$WORK/out" 2>&1 </dev/null ||
        fail "at a terminal: $*: exit status $?: $(tail -n 3 "$WORK/out")"
}
replicas() { [ "$(docker service ls --filter "name=$1" --format '{{.Replicas}}')" = "$2" ] || fail "$1 has $(docker service ls)"; }

# quick: options that only make the test shorter; none of them is needed
quick="--update-monitor 500ms --rollback-monitor 500ms --stop-grace-period 1s"
for way in plainly at_a_terminal; do
    say "-- $way"
    $way docker service create --name web $quick web:1 sleep 1d
    [ "$(docker service inspect web --format '{{.Spec.Mode.Replicated.Replicas}}')" = 1 ] || fail "replicas are not 1"
    $way docker service scale web=3
    replicas web 3/3
    $way docker service scale web=2
    replicas web 2/2
    $way docker service update --replicas 3 web
    $way docker service update --label-add a=b web
    $way docker service update --constraint-add node.role==manager web
    $way docker service update --image web:2 web
    replicas web 3/3
    $way docker service rollback web
    $way docker service update --force web
    $way docker service update --detach=false web
    replicas web 3/3
    $way docker service create --name everywhere --mode global $quick web:1 sleep 1d
    $way docker service update --env-add A=b everywhere
    $way docker service create --name nightly --mode replicated-job web:1 sleep 0
    $way docker service create --name many --mode replicated-job --replicas 4 --max-concurrent 2 web:1 sleep 0
    $way docker service update --force many
    $way docker service create --name once --mode global-job web:1 sleep 0
    $way docker service scale web=1
    $way docker service scale web=0
    $way docker service rm web everywhere nightly many once
done
say "every command returns"
