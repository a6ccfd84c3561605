#!/usr/bin/env bash
# ./dev bench cluster --peers [replicas|image|run|logs|writes|lost|memory|restart|join]..: the same work through the same
# docker client for Swarm and for Shoal, as one table; all parts but the last two, unless some are named. Each measurement
# gets new hosts, so no part changes the figures of another. docs/benchmarks/cluster.md has the method.
#
#   PEER     a folder with Docker's programs (lib_peer.sh); by default Debian's
#   IMAGE    the archive that `image` loads; by default one of about 500 MB is made, and kept in the cache
#   ROUNDS   how often each part runs (3); the table has the medians and ranges
#   SYSTEMS  one or two of swarm, shoal, aged (Shoal, with a first host as age.py leaves it) and former
#   AGAINST  the commit that is `former`
#   NODES    how many `join` (120)
set -eu
[ -z "${PEER:-}" ] || PEER=$(realpath "$PEER")
[ -z "${IMAGE:-}" ] || IMAGE=$(realpath "$IMAGE")
cd "$(dirname "$0")"
. ../../e2e/lib_cluster.sh

CACHE=${XDG_CACHE_HOME:-$HOME/.cache}
PATH=$PATH:$CACHE/shoal-docker
need jq docker iptables
. ./lib_dockerd.sh

PARTS="replicas image run logs writes lost memory"
SYSTEMS=${SYSTEMS:-swarm shoal} ROUNDS=${ROUNDS:-3} NODES=${NODES:-120}
SMALL=shoal.alt/small:1 # no registry has this domain, so Shoal asks none, as Swarm is told not to
STEP_SECONDS_MAX=300
LINES_COUNT=1000000
export LC_ALL=C DOCKER_CONFIG=$WORK/client
unset DOCKER_CONTEXT DOCKER_API_VERSION DOCKER_TLS DOCKER_TLS_VERIFY

# --- Figures

figure() { # ROW VALUE UNIT
    [[ $2 =~ ^[0-9]+(\.[0-9]+)?$ ]] || fail "$SYSTEM, $1: '$2' is no figure"
    printf '%s\t%s\t%s\t%s\n' "$1" "$SYSTEM" "$2" "$3" >>"$WORK/figures"
    say "$SYSTEM: $1: $2 $3" >&2
}

start_clock() { STARTED=${EPOCHREALTIME/./}; }
elapsed_us() { ELAPSED=$((${EPOCHREALTIME/./} - STARTED)); }
as_seconds() { printf -v "$1" '%d.%06d' $(($2 / 1000000)) $(($2 % 1000000)); } # VARIABLE MICROSECONDS
note_time() { # ROW: since start_clock
    local seconds
    elapsed_us
    as_seconds seconds "$ELAPSED"
    figure "$1" "$seconds" s
}

step() { "$@" >/dev/null || fail "$SYSTEM: $*"; }
timed() { start_clock; step "${@:2}"; note_time "$1"; } # ROW COMMAND..

# Asking takes processor time from what is measured, so the pause grows to 2 % of the time since start_clock.
await() { # CONDITION..
    local pause
    until "$@" 2>/dev/null; do
        elapsed_us
        [ "$ELAPSED" -lt $((STEP_SECONDS_MAX * 1000000)) ] || fail "$SYSTEM: never true: $*"
        as_seconds pause $((ELAPSED > 2500000 ? ELAPSED / 50 : 50000))
        sleep "$pause"
    done
}

# --- Hosts

dock() { DOCKER_HOST=unix://$WORK/$1/run/shoal.sock timeout --foreground "$STEP_SECONDS_MAX" docker "${@:2}"; }
request() { # HOST PATH [OPTION OF CURL..]
    curl -sf -m "$STEP_SECONDS_MAX" --unix-socket "$WORK/$1/run/shoal.sock" "http://host/v1.41$2" "${@:3}"
}

start_daemon() { # HOST
    case $SYSTEM in
    swarm) dockerd_start "$1" ;;
    former) SHOAL=$FORMER daemon_start "$1" ;;
    *) daemon_start "$1" ;;
    esac
}

# The objects take minutes to make, so their state is kept in the cache.
age_host() {
    local kept=$CACHE/shoal-bench-aged.tar
    if [ -s "$kept" ]; then
        tar -C "$WORK/1" -xf "$kept"
    else
        daemon_start 1
        step dock 1 import "$WORK/image.tar" old
        step host 1 python3 age.py objects "$WORK/1/run/shoal.sock" "$WORK/1/state" old
        daemon_stop 1
        tar -C "$WORK/1" -cf "$WORK/aged.tar" state
        mv "$WORK/aged.tar" "$kept"
    fi
    step host 1 python3 age.py kernel
}

# The hosts have no route beyond their switch.
hosts_up() { # COUNT
    local i
    HOSTS=$1
    switch_up
    for i in $(seq "$HOSTS"); do
        wire "$i" "$(address "$i")"
        ip -n "$CLUSTER-$i" route del default
        mkdir -p "$WORK/$i/run"
        mount -t tmpfs none "$WORK/$i/run"
        [ "$SYSTEM$i" != aged1 ] || age_host
        start_daemon "$i"
    done
    for i in $(seq "$HOSTS"); do
        expect_within 60 request "$i" /_ping
        step dock "$i" import "$WORK/image.tar" $SMALL
    done
    request 1 /version >"$WORK/$SYSTEM.version" || fail "$SYSTEM does not tell its version"
    sync -f "$WORK"
}

all_are_managers() {
    request 1 /nodes | holds 'map(select(.Status.State == "ready" and .ManagerStatus.Reachability == "reachable")) | length == 3'
}
leading_host() { request 1 /nodes | jq -r '.[] | select(.ManagerStatus.Leader) | .Description.Hostname[1:]'; }

managers_up() {
    local i token
    hosts_up 3
    step dock 1 swarm init --advertise-addr "$(address 1)"
    token=$(dock 1 swarm join-token -q manager) || fail "$SYSTEM has no token"
    for i in 2 3; do step dock "$i" swarm join --token "$token" --advertise-addr "$(address "$i")" "$(address 1):2377"; done
    expect_within 60 all_are_managers
    step dock 1 network create -d overlay back
    sleep 2 # what a join starts in the background is not part of any figure
}

# The daemon and its helpers. Containers have network namespaces of their own.
processes_of() { ip netns pids "$CLUSTER-$1" | grep -vxFf "$WORK/$1/mounts.pid"; } # HOST

power_off() { # HOST
    ip -n "$CLUSTER-$1" link set eth0 down
    processes_of "$1" | xargs -r kill -9 2>/dev/null || true # some end by themselves
    group_kill "/$GROUP/h$1" 2>/dev/null
}

hosts_down() {
    local i
    for i in $(seq "$HOSTS"); do power_off "$i"; done
    expect_within 60 group_gone "/$GROUP"
    for i in $(seq "$HOSTS"); do
        kill -9 "$(cat "$WORK/$i/mounts.pid")"
        ip netns del "$CLUSTER-$i"
        umount -l "$WORK/$i/run"
        expect_within 60 rm -rf "${WORK:?}/$i"
    done
    ip netns del "$CLUSTER-sw"
}

memory_of() { # HOST: in MB
    processes_of "$1" | sed 's|.*|/proc/&/smaps_rollup|' | xargs -r cat 2>/dev/null |
        awk '/^Pss:/ { sum += $2 } END { if (sum > 0) printf "%.1f", sum / 1024 }'
}

# --- Services. While the clock runs, no JSON is parsed: jq needs more time than the daemon that answers.

create() { # SERVICE COUNT
    step dock 1 service create -d -q --no-resolve-image --name "$1" --replicas "$2" --network back \
        --stop-grace-period 0s $SMALL sleep 1d
}
service_runs() { [[ $(request 1 '/services?status=true') == *\"RunningTasks\":$1[,\}]* ]]; } # COUNT: of the only one
current_tasks() { # HOST SERVICE
    request "$1" /tasks -G --data-urlencode \
        "filters={\"service\":[\"$2\"],\"desired-state\":[\"running\"],\"_up-to-date\":[\"true\"]}"
}
current_tasks_run() { [ "$(current_tasks 1 "$1" | grep -o '"State":"running"' | wc -l)" = "$2" ]; } # SERVICE COUNT
tasks_run_with() { # HOST SERVICE COUNT CONDITION
    current_tasks "$1" "$2" | holds "map(select(.Status.State == \"running\" and $4)) | length == $3" >/dev/null
}
containers_run() { # COUNT
    local i
    for i in 1 2 3; do request "$i" /containers/json; done | jq -s 'add | length' | grep -qx "$1"
}
containers_are_gone() {
    local i
    for i in 1 2 3; do [[ $(request "$i" '/containers/json?all=1&limit=1' || echo /many.) != */many.* ]] || return 1; done
}

# --- Parts

part_replicas() {
    managers_up
    start_clock
    create many 100
    await service_runs 100
    note_time "start of 100 replicas with an overlay network"
    step containers_run 100

    start_clock
    step dock 1 service update -d --no-resolve-image --update-parallelism 10 --env-add V=2 many
    await current_tasks_run many 100
    note_time "their update, ten at a time"
    step tasks_run_with 1 many 100 '.Spec.ContainerSpec.Env == ["V=2"]'
    step containers_run 100

    start_clock
    step dock 1 service rm many
    await containers_are_gone
    note_time "their removal"
}

part_image() {
    hosts_up 1
    cat "$IMAGE" >/dev/null # both read it from memory
    timed "load of an image of $(($(stat -c %s "$IMAGE") / 1000000)) MB" dock 1 load -i "$IMAGE"
    [ "$(dock 1 image ls -q | sort -u | wc -l)" -gt 1 ] || fail "$SYSTEM does not list the image that it loaded"
}

ten_times() { for _ in {1..10}; do "$@" || return; done; }

part_run() {
    hosts_up 1
    step dock 1 run -d --name idle $SMALL sleep 1d
    timed '10 `docker run` with a network' ten_times dock 1 run --rm $SMALL echo
    timed '10 `docker exec`' ten_times dock 1 exec idle echo
}

daemon_ticks() { awk '{ print $14 + $15 }' "/proc/$(cat "$WORK/1/pid")/stat"; }
logs_are() { cmp <(dock 1 logs "${@:2}" talker) <(seq "$1" $LINES_COUNT); } # FIRST [OPTION..]

# The last ten lines come a second later, so that --since selects just them.
part_logs() {
    local last=$((LINES_COUNT - 9)) since ticks seconds
    hosts_up 1
    step dock 1 run -d --name talker --log-opt max-size=1g $SMALL \
        sh -c "seq $((last - 1)); sleep 1; seq $last $LINES_COUNT"
    step dock 1 wait talker
    since=$(dock 1 logs -t --tail 10 talker | awk 'NR == 1 { print $1 }')
    step logs_are 1
    step logs_are "$last" --tail 10
    step logs_are "$last" --since "$since"

    ticks=$(daemon_ticks)
    timed '`docker logs` of 1 000 000 lines' dock 1 logs talker
    as_seconds seconds $((($(daemon_ticks) - ticks) * 1000000 / $(getconf CLK_TCK)))
    figure "the same: processor time of the daemon" "$seconds" s
    timed "the same with curl as the client" request 1 '/containers/talker/logs?stdout=1'
    timed 'the last ten of them, by `--tail`' dock 1 logs --tail 10 talker
    timed 'the last ten of them, by `--since`' dock 1 logs --since "$since" talker
}

writes() { # ROW CLIENTS
    local result
    result=$("$SHOAL_BUILD/bench_cluster_writes" "$WORK/$(leading_host)/run/shoal.sock" "$2" 3) || fail "$SYSTEM, $1: $result"
    figure "$1" "${result%% *}" ''
}

part_writes() {
    managers_up
    writes "writes a second, 1 client" 1
    writes "writes a second, 64 clients" 64
}

# Each try has its own name: one whose outcome is unknown may have been a success.
accepts_write() { # HOST
    request "$1" /configs/create -m 1 -o /dev/null -H 'Content-Type: application/json' \
        -d "{\"Name\":\"try$EPOCHREALTIME\",\"Data\":\"eA==\"}"
}

part_lost() {
    local lost asked id
    managers_up
    start_clock
    create few 9
    await service_runs 9
    lost=$(leading_host)
    asked=$((lost % 3 + 1))
    id=$(dock "$lost" info -f '{{.Swarm.NodeID}}') || fail "$SYSTEM does not tell the leader's id"
    step tasks_run_with "$asked" few 3 ".NodeID == \"$id\""
    start_clock
    power_off "$lost"
    await accepts_write "$asked"
    note_time "the leader's host is lost: time to the next write"
    await tasks_run_with "$asked" few 9 ".NodeID != \"$id\""
    note_time "the same: time until its tasks run elsewhere"
}

part_memory() {
    managers_up
    sleep 8
    figure "memory of an idle manager (PSS)" "$(memory_of 3)" MB
    start_clock
    create many 99
    await service_runs 99
    request 3 /containers/json | holds 'length == 33' >/dev/null || fail "$SYSTEM: the tasks are not spread evenly"
    figure "memory of a manager with 33 tasks, without the tasks" "$(memory_of 3)" MB
}

lists_containers() { request 1 '/containers/json?limit=1' >/dev/null; }

part_restart() {
    [ "$SYSTEM" != swarm ] || fail "restart compares only Shoal with Shoal"
    hosts_up 1
    daemon_stop 1
    start_clock
    start_daemon 1
    await lists_containers
    note_time "start of the daemon"
}

nodes_are_ready() { [ "$(request 1 /nodes | grep -o '"State":"ready"' | wc -l)" = "$NODES" ]; }

part_join() {
    local i token
    hosts_up "$NODES"
    start_clock
    step dock 1 swarm init --advertise-addr "$(address 1)"
    token=$(dock 1 swarm join-token -q manager)
    for i in $(seq 2 "$NODES"); do
        [ "$i" != 4 ] || token=$(dock 1 swarm join-token -q worker)
        step dock "$i" swarm join --token "$token" --advertise-addr "$(address "$i")" "$(address 1):2377"
    done
    await nodes_are_ready
    note_time "$NODES nodes join one after the other"
}

# --- The run

need_former() {
    local dir
    dir=$CACHE/shoal-bench-$(git rev-parse --verify "${AGAINST:?names the former commit}^{commit}")
    FORMER=$dir/build/shoal
    [ ! -x "$FORMER" ] || return 0
    mkdir -p "$dir"
    git -C ../../.. archive "$AGAINST" | tar -C "$dir" -x
    expect_exit 0 cmake -G Ninja -S "$dir" -B "$dir/build" -DCMAKE_BUILD_TYPE=RelWithDebInfo
    expect_exit 0 cmake --build "$dir/build" --target shoal
}

need_image() {
    if [ -z "${IMAGE:-}" ]; then
        IMAGE=$CACHE/shoal-bench-image.tar
        mkdir -p "$CACHE"
        [ -s "$IMAGE" ] || { ../images/make_image.sh "$WORK/large.tar" && mv "$WORK/large.tar" "$IMAGE"; } ||
            fail "the image cannot be made"
    fi
    [ -s "$IMAGE" ] || fail "$IMAGE is no archive: IMAGE must name one that docker save wrote"
}

print_versions() {
    [ ! -e "$WORK/swarm.version" ] || jq -r '"Docker \(.Version) with the overlay2 driver, " +
        (.Components | map(select(.Name == "containerd" or .Name == "runc") | "\(.Name) \(.Version)") | join(", "))' \
        "$WORK/swarm.version"
    [ ! -e "$WORK/shoal.version" ] ||
        say "$("$SHOAL" --version), $(crun --version | head -n 1), $(conmon --version | head -n 1)"
    say "client: $(docker --version)"
    say "$(nproc) cores, Linux $(uname -r); rounds: $ROUNDS"
}

for part in "$@"; do [[ " $PARTS restart join " == *" $part "* ]] || { say "parts: $PARTS restart join" >&2; exit 2; }; done
[[ "$SYSTEMS " =~ ^((swarm|shoal|aged|former) ){1,2}$ ]] || { say "SYSTEMS: one or two of swarm, shoal, aged, former" >&2; exit 2; }
[[ $ROUNDS =~ ^[1-9][0-9]*$ ]] || { say "ROUNDS: 1 or more" >&2; exit 2; }
parts=${*:-$PARTS}
sweep
echo "$GUARD $CLUSTER $NODES" >"$WORK/owner"
[[ $SYSTEMS != *swarm* ]] || need_peer
[[ $SYSTEMS != *former* ]] || need_former
[[ $parts != *image* ]] || need_image
make_image
for part in $parts; do
    for _ in $(seq "$ROUNDS"); do
        for SYSTEM in $SYSTEMS; do
            "part_$part"
            hosts_down
        done
    done
done
print_versions
say
awk -f table.awk "$WORK/figures"
