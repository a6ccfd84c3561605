#!/usr/bin/env bash
# ./dev bench runtime [--peers]: containers one at a time and a hundred at once, and the loading of a
# large archive. --peers: the hundred, and containers with a published port, also by Docker's engine,
# which is started in namespaces and directories of its own, in turns with ours. COUNT (100), ROUNDS (3; 5
# of the archive), MEGABYTES (100, of a layer), WRITER (another one to the same disk) and PEER (a folder
# with Docker's programs; by default Debian's, which are only unpacked) may be set.
set -eu
COUNT=${COUNT:-100} ROUNDS=${ROUNDS:-3}
bench=$SHOAL_BUILD/bench_runtime_container
work='' socket=''
declare -A engine_pids
fail() { echo "bench: $*" >&2; exit 1; }
skip() { fail "$@"; }

. "$(dirname "$0")/../cluster/lib_peer.sh"

# What it answers beside the status goes to a file, for when it is not the one that was hoped for.
api() { # api OK.. -- CURL ARGUMENT..: every answer has one of the statuses
    local good=''
    while [ "$1" != -- ]; do good="$good|$1" && shift; done
    shift
    curl -sS --max-time 300 --unix-socket "$socket" -w '%{http_code}\n' -o "$work/answer" "$@" >"$work/statuses" 2>"$work/curl.log" ||
        fail "$socket does not answer: $(tail -n 1 "$work/curl.log")"
    ! grep -vqxE "${good#|}" "$work/statuses" || fail "$socket: $(sort "$work/statuses" | uniq -c | tr -s '\n ' ' '): $(cat "$work/answer")"
}
ping() { [ "$(curl -s --unix-socket "$socket" http://d/_ping)" = OK ]; }
within() { # within SECONDS COMMAND..
    local end=$(($(date +%s) + $1))
    shift
    until "$@"; do [ "$(date +%s)" -lt $end ] || return 1; sleep 0.1; done
}
is_gone() { ! kill -0 "$1" 2>/dev/null; }

# Its directories that cannot be moved by an option are covered by memory, and so is what lies below /run
# on a host with systemd: ours has the same.
start_docker() {
    mkdir -p /etc/docker /var/lib/docker "$work/exec"
    # shellcheck disable=SC2016 # $1 is the inner shell's
    unshare -m -n --propagation private sh -c '
        mkdir -p /run/docker /run/containerd
        ip link set lo up
        for d in /run/docker /run/containerd /etc/docker /var/lib/docker "$1/exec"; do mount -t tmpfs tmpfs $d || exit; done
        exec dockerd --data-root "$1/data" --exec-root "$1/exec" --pidfile "$1/docker.pid" -H "unix://$1/docker.sock" \
            --storage-driver overlay2 --cgroup-parent "$2" \
            --log-level warn' sh "$work" "/shoal-bench-$$" >"$work/dockerd.log" 2>&1 </dev/null &
    engine_pids[docker]=$! socket=$work/docker.sock
    within 30 ping || { cat "$work/dockerd.log" >&2; fail "dockerd does not start"; }
}

start_shoal() {
    mkdir -p "$work/run"
    # shellcheck disable=SC2016 # $1 is the inner shell's
    unshare -m -n --propagation private sh -c '
        ip link set lo up && mount -t tmpfs tmpfs "$1/run" || exit
        exec "$3" daemon --state-dir "$1/state" --run-dir "$1/run" --socket "$1/shoal.sock" --cgroup-parent "$2"
        ' sh "$work" "/shoal-bench-$$-ours" "$SHOAL_BUILD/shoal" >"$work/shoal.log" 2>&1 </dev/null &
    engine_pids[shoal]=$! socket=$work/shoal.sock
    within 30 ping || { cat "$work/shoal.log" >&2; fail "shoal does not start"; }
}

load_image() { # the programs that ours has
    mkdir -p "$work/root/bin" "$work/root/tmp"
    cp "$(command -v busybox)" "$work/root/bin/"
    for name in sh sleep; do ln -sf busybox "$work/root/bin/$name"; done
    tar -C "$work/root" -cf "$work/root.tar" .
    api 200 -- -X POST -H 'Content-Type: application/x-tar' -T "$work/root.tar" \
        'http://d/images/create?fromSrc=-&repo=busybox&tag=1'
}

write_spec() { # MEMBERS
    cat >"$work/spec.json" <<JSON
{"Image": "busybox:1", "Cmd": ["sh", "-c", "trap 'exit 0' TERM; sleep 1000 & wait"], $1}
JSON
}

milliseconds() { echo $(($(date +%s%N) / 1000000)); }
running() { curl -s --unix-socket "$socket" http://d/containers/json | grep -o '"Id"' | wc -l; }

# One curl makes all requests, at most 50 at a time: more makes the engine slower.
time_many() { # sets started, ended
    local all="http://d/containers/many[1-$COUNT]" begin
    begin=$(milliseconds)
    api 201 -- -Z --parallel-max 50 -X POST -H 'Content-Type: application/json' -d "@$work/spec.json" \
        "http://d/containers/create?name=many[1-$COUNT]"
    api 204 -- -Z --parallel-max 50 -X POST "$all/start"
    started=$(($(milliseconds) - begin))
    [ "$(running)" = "$COUNT" ] || fail "$socket runs $(running) containers, not $COUNT"
    sleep 0.5 # as ours, until the shells have set their traps; not measured
    begin=$(milliseconds)
    api 204 -- -Z --parallel-max 50 -X POST "$all/stop"
    api 204 -- -Z --parallel-max 50 -X DELETE "$all"
    ended=$(($(milliseconds) - begin))
}

value() { sed -n "s/^$1, *$COUNT *\([0-9.]*\) .*/\1/p" "$work/ours"; } # value WHAT
median() { sort -n "$1" | awk '{ v[NR] = $1 } END { print v[int((NR + 1) / 2)] }'; }
row() { # row WHAT FILE-OF-OURS FILE-OF-DOCKERS
    awk -v what="$1" -v ours="$(median "$2")" -v docker="$(median "$3")" \
        'BEGIN { printf "%-18s %9.0f ms  docker %9.0f ms  %5.1f times\n", what, ours, docker, docker / ours }'
}

bench_peers() {
    local round
    WORK=$work need_peer
    PATH=$(realpath "$PEER"):$PATH
    start_docker
    load_image
    write_spec '"HostConfig": {"NetworkMode": "none"}'
    echo "$COUNT at once, ours and $(dockerd --version | sed 's/,.*//') in turns, $ROUNDS rounds, medians:"
    for round in $(seq "$ROUNDS"); do
        "$bench" "$COUNT" many >"$work/ours"
        value "create and start" >>"$work/ours.start"
        value "stop and remove" >>"$work/ours.end"
        time_many
        echo "$started" >>"$work/docker.start"
        echo "$ended" >>"$work/docker.end"
        echo "  round $round: start $(value "create and start"), docker $started; end $(value "stop and remove"), docker $ended"
    done
    row "create and start" "$work/ours.start" "$work/docker.start"
    row "stop and remove" "$work/ours.end" "$work/docker.end"
}

time_one() { # prints the milliseconds of both requests, without those of curl's own start
    local request=(-fsS --unix-socket "$socket" -o /dev/null -w '%{time_total}\n')
    curl --fail-early "${request[@]}" --json "@$work/spec.json" 'http://d/containers/create?name=one' \
        --next "${request[@]}" -X POST http://d/containers/one/start >"$work/times"
    awk '{ sum += $1 } END { print sum * 1000 }' "$work/times"
    api 204 -- -X DELETE 'http://d/containers/one?force=1'
}

# Shoal removes a container's interfaces after its answer. That must not count for the next measurement.
has_no_ports() { [ "$(grep -cE '^ *(e|veth)[0-9a-z]{7,}:' "/proc/${engine_pids[$1]}/net/dev")" = 0 ]; }

bench_published() {
    local engine
    start_shoal
    load_image
    write_spec '"ExposedPorts": {"80/tcp": {}}, "HostConfig": {"PortBindings": {"80/tcp": [{"HostPort": ""}]}}'
    echo "with the default network and one published port, both through the API:"
    for _ in $(seq $((7 * ROUNDS))); do
        for engine in shoal docker; do
            socket=$work/$engine.sock
            time_one >>"$work/$engine.one"
            within 60 has_no_ports $engine || fail "$engine keeps interfaces"
        done
    done
    for _ in $(seq "$ROUNDS"); do
        for engine in shoal docker; do
            socket=$work/$engine.sock
            time_many
            echo "$started" >>"$work/$engine.many"
            echo "  $engine: start $started"
            within 60 has_no_ports $engine || fail "$engine keeps interfaces"
        done
    done
    row "one container" "$work/shoal.one" "$work/docker.one"
    row "$COUNT at once" "$work/shoal.many" "$work/docker.many"
}

remove_all() {
    for id in $(curl -s --unix-socket "$socket" 'http://d/containers/json?all=1' | grep -o '"Id":"[0-9a-f]*"' | cut -d'"' -f4); do
        curl -s -o /dev/null --unix-socket "$socket" -X DELETE "http://d/containers/$id?force=1" || true
    done
}

clean_up() {
    local engine engine_pid
    for engine in "${!engine_pids[@]}"; do
        engine_pid=${engine_pids[$engine]} socket=$work/$engine.sock
        remove_all
        kill "$engine_pid" 2>/dev/null || true
        within 30 is_gone "$engine_pid" || kill -9 "$engine_pid" 2>/dev/null || true
        wait "$engine_pid" 2>/dev/null || true
    done
    if [ -n "$socket" ]; then
        find /sys/fs/cgroup -depth -type d -path "*/shoal-bench-$$*" -exec rmdir {} + 2>/dev/null || true
        rmdir /etc/docker /var/lib/docker 2>/dev/null || true # if they were empty before
    fi
    [ -z "$work" ] || rm -rf "$work"
}

case ${1:-} in
'') ;;
--peers) ;;
*) fail "usage: ./dev bench runtime [--peers]" ;;
esac
trap clean_up EXIT
trap 'exit 1' INT TERM
work=$(mktemp -d /var/tmp/shoal-bench.XXXXXX) # overlays need a real disk below
"$bench" "$COUNT"
"$SHOAL_BUILD/bench_runtime_load"
if [ "${1:-}" = --peers ]; then
    bench_peers
    bench_published
fi
