#!/usr/bin/env bash
# ./dev bench cluster [memory|writes|replicas|failover|lost|backup]..: a whole cluster of three managers in
# network namespaces of this machine; all parts unless some are named. ROUNDS (3) may be set.
# With --peers, Shoal beside Swarm: see peers.sh. With --far, between distant nodes: see far.sh.
set -eu
[ "${1:-}" != --peers ] || exec "$(dirname "$0")/peers.sh" "${@:2}"
[ "${1:-}" != --far ] || exec "$(dirname "$0")/far.sh" "${@:2}"
cd "$(dirname "$0")"
. ../../e2e/lib_cluster.sh

need jq
. ./lib_floor.sh
ROUNDS=${ROUNDS:-3}
parts=${*:-memory writes replicas failover lost backup}
row() { printf '%-34s %s\n' "$1" "$2"; }

api() { curl -sf -m 5 --unix-socket "$WORK/$1/run/shoal.sock" "http://shoal/v1.41$2"; }
# As the API counts them. No more than curl looks at the answer: what measures runs on the same cores.
reached() { # SERVICE COUNT
    local answer
    answer=$(api 1 "/services?status=true&filters=%7B%22name%22%3A%5B%22$1%22%5D%7D")
    [[ $answer == *"\"RunningTasks\":$2,"* || $answer == *"\"RunningTasks\":$2}"* ]]
}
# No container has a process. It looks no further than the first that has: what measures runs on the same cores.
empty() {
    local dir
    while read -r dir; do
        ! read -r _ <"$dir/cgroup.procs" || return 1
    done 2>/dev/null < <(group_dirs "/$GROUP/h[123]/*")
}
all_ready() { for i in 1 2 3; do node_is "$1" "$i" ready && node_is "$1" "$i" "reachable\|leader" || return 1; done; }

bench_memory() {
    local i part
    sleep 5 # idle
    for i in 1 2 3; do
        part=$([ "$(leader 1)" = "$i" ] && echo leader || echo follower)
        row "idle manager $i ($part)" "$(awk '/^Rss:/ {r = $2} /^Pss:/ {p = $2} END {printf "%.1f MB resident, %.1f MB proportional", r / 1024, p / 1024}' \
            "/proc/$(cat "$WORK/$i/pid")/smaps_rollup")"
    done
}

bench_writes() {
    local clients lead follower
    lead=$(leader 1)
    follower=$((lead % 3 + 1))
    for clients in 1 64; do
        row "writes, $clients clients, leader" "$("$SHOAL_BUILD/bench_cluster_writes" "$WORK/$lead/run/shoal.sock" $clients 5)"
    done
    row "writes, 64 clients, a follower" "$("$SHOAL_BUILD/bench_cluster_writes" "$WORK/$follower/run/shoal.sock" 64 5)"
}

replicas_once() { # WHAT [OPTION..]
    local what=$1 started
    shift
    started=$(milliseconds)
    shoal 1 service create -d --name many --replicas 100 --stop-grace-period 0s "$@" web:1 sleep 1d >/dev/null
    within 60 reached many 100 || { shoal 1 service ps many | tail -n 20; fail "100 replicas"; }
    row "100 replicas, $what" "$(($(milliseconds) - started)) ms"
    started=$(milliseconds)
    shoal 1 service rm many >/dev/null
    within 60 empty || fail "100 replicas do not go away"
    row "  and gone again" "$(($(milliseconds) - started)) ms"
}

floor_once() {
    shoal 1 service create -d --name model --mode global --network back --stop-grace-period 0s web:1 sleep 1d >/dev/null
    within 30 reached model 3 || fail "the containers to copy"
    timed "100 by conmon and crun alone" floor_start 34 33 33
    floor_runs 100 || fail "not all containers of the floor run"
    floor_remove
    shoal 1 service rm model >/dev/null
    within 60 empty || fail "the containers to copy do not go away"
}

bench_replicas() {
    local i
    for i in $(seq "$ROUNDS"); do
        replicas_once "no network"
        replicas_once "overlay network" --network back
        floor_once
    done
}

bench_failover() {
    local i lead other started tries=0
    for i in $(seq "$ROUNDS"); do
        within 20 all_ready 1 || fail "not ready"
        lead=$(leader 1)
        other=$((lead % 3 + 1))
        started=$(milliseconds)
        daemon_kill "$lead"
        # Each try has its own name: one whose outcome is unknown may have been a success.
        until tries=$((tries + 1)) && echo x | shoal "$other" config create "failover$tries" - >/dev/null 2>&1; do
            [ $(($(milliseconds) - started)) -lt 30000 ] || fail "no leader"
        done
        row "leader killed, next write after" "$(($(milliseconds) - started)) ms"
        daemon_start "$lead"
    done
    within 20 all_ready 1 || fail "not ready"
}

bench_lost() {
    local i lead lost asked started
    for i in $(seq "$ROUNDS"); do
        within 30 all_ready 1 || { shoal 1 node ls; fail "not ready"; }
        lead=$(leader 1)
        lost=$((lead % 3 + 1))
        asked=$((lost % 3 + 1))
        shoal "$lead" service create -d --name here --replicas 9 --network back --stop-grace-period 0s web:1 sleep 1d >/dev/null
        within 30 running "$lead" here 9 || fail "nine replicas"
        started=$(milliseconds)
        host_kill "$lost"
        within 60 running_off "$asked" here 9 "$lost" || fail "the lost replicas do not come back"
        row "host lost, its tasks elsewhere after" "$(($(milliseconds) - started)) ms"
        ip -n "$CLUSTER-$lost" link set eth0 up
        ip -n "$CLUSTER-$lost" route replace default via 10.99.0.254
        daemon_start "$lost"
        shoal "$lead" service rm here >/dev/null
        within 30 all_ready 1 || { shoal 1 node ls; fail "the lost host does not come back"; }
        within 30 empty || fail "replicas do not go away"
    done
}

timed() { # WHAT COMMAND..
    local started
    started=$(milliseconds)
    "${@:2}" >/dev/null || fail "$1"
    row "$1" "$(($(milliseconds) - started)) ms"
}

create_configs() { # HOST COUNT: each with 192 random bytes
    head -c $(($2 * 192)) /dev/urandom | base64 -w 256 | awk -v socket="$WORK/$1/run/shoal.sock" '
        NR > 1 { print "next" }
        { printf "url http://shoal/configs/create\nunix-socket %s\njson {\"Name\":\"b%d\",\"Data\":\"%s\"}\n", socket, NR, $0 }' |
        curl -sZ -K - >/dev/null 2>&1
}

# It destroys the cluster, so it is the last part.
bench_backup() {
    local i lead other
    lead=$(leader 1)
    other=$((lead % 3 + 1))
    create_configs "$lead" 5000
    shoal "$lead" service create -d --name pending --replicas 5000 --constraint node.hostname==none web:1 sleep 1d >/dev/null
    has_objects() { api "$lead" /swarm/recovery | holds '.Tasks + .Configs >= 10000'; }
    within 60 has_objects || fail "10 000 objects"
    shoal "$lead" backup-key >"$WORK/key"
    for i in $(seq "$ROUNDS"); do timed "backup" shoal "$lead" backup "$WORK/backup"; done
    row "  objects, bytes" "$(api "$lead" /swarm/recovery | jq '.Tasks + .Configs'), $(stat -c %s "$WORK/backup")"
    load_start backups shoal "$lead" backup "$WORK/again"
    row "writes during backups" "$("$SHOAL_BUILD/bench_cluster_writes" "$WORK/$lead/run/shoal.sock" 1 3)"
    row "  backups: good, failed" "$(load_stop backups)"
    row "writes without" "$("$SHOAL_BUILD/bench_cluster_writes" "$WORK/$lead/run/shoal.sock" 1 3)"
    host_kill "$lead"
    host_kill $((other % 3 + 1))
    timed "recovery from one manager" shoal "$other" recover --yes
    shoal "$other" leave --force >/dev/null
    timed "restore" shoal "$other" restore --yes "$WORK/backup" <"$WORK/key"
}

# /run is in memory, as on every machine with systemd.
for i in 1 2 3; do
    mkdir -p "$WORK/$i/run"
    mount -t tmpfs none "$WORK/$i/run"
done
cluster_up 3
cluster_join
make_image
shoal 1 image import "$WORK/image.tar" web:1 >/dev/null
shoal 1 network create back >/dev/null
shoal 1 service create -d --name warm --mode global --network back --stop-grace-period 0s web:1 sleep 1d >/dev/null
within 30 running 1 warm 3 || { shoal 1 service ps warm; fail "the image does not reach every host"; }
shoal 1 service rm warm >/dev/null
within 20 empty || fail "the first containers do not go away"
for part in $parts; do
    case $part in
    memory | writes | replicas | failover | lost | backup) "bench_$part" ;;
    *) say "parts: memory writes replicas failover lost backup"; exit 2 ;;
    esac
done
