# shellcheck shell=bash
# A cluster on one machine: hosts are network namespaces on a bridge, each with a real daemon.
# Source it; then: need, cluster_up N, host I COMMAND.., shoal I ARGS..
#
# Whatever is made carries a process id in its name (namespaces $CLUSTER-*, cgroups /$GROUP, files
# below $WORK), so clusters can run side by side. The script runs under a guard, which is at the end
# of this file: it takes everything away when the script ends, also after a failure or Ctrl-C, unless
# KEEP is set. What a guard could not take away because it was killed itself, the next script does.

: "${SHOAL_BUILD:?build directory}"
SHOAL=$SHOAL_BUILD/shoal
DAEMON_OPTIONS=() # of every daemon

# Before cluster_up: the daemons' pauses take only this share of their time (base/time/timer_scale.h).
scale_timers() { export SHOAL_TEST_TIMER_PERCENT=$1; } # PERCENT

# For scripts that copy a program's libraries into a root file system. A newer compiler may have put its own
# libstdc++ first in the linker's cache, in a folder that the root's loader does not search.
ldd() { LD_LIBRARY_PATH=${LD_LIBRARY_PATH:+$LD_LIBRARY_PATH:}/lib/$(uname -m)-linux-gnu command ldd "$@"; }

say() { printf '%s\n' "$*"; }
skip() { say "skipped: $*"; exit 77; }
fail() {
    local log
    for log in "$WORK"/*/log; do
        [ -s "$log" ] || continue
        printf -- '--- %s\n' "$log" >&2
        tail -n 15 "$log" >&2
    done
    printf 'FAILED: %s\n' "$*" >&2
    exit 1
}

need() { # [PROGRAM..]
    local tool
    [ -x "$SHOAL" ] || skip "this build has no $SHOAL"
    for tool in crun conmon nft busybox curl "$@"; do
        command -v "$tool" >/dev/null || skip "$tool is not installed"
    done
}

host() { local i=$1; shift; ip netns exec "$CLUSTER-$i" "$@"; }
shoal() { local i=$1; shift; "$SHOAL" --socket "$WORK/$i/run/shoal.sock" "$@"; }
docker_on() { local i=$1; shift; DOCKER_HOST="unix://$WORK/$i/run/shoal.sock" docker "$@"; }
address() { echo "10.99.0.$1"; }
milliseconds() { echo $(($(date +%s%N) / 1000000)); }
# api HOST METHOD PATH [BODY]: the answer of the host's API; its status goes to standard error
api() {
    curl -s -m 30 -w '%{stderr}%{http_code}\n' --unix-socket "$WORK/$1/run/shoal.sock" -X "$2" "http://shoal/v1.41$3" \
        -H 'Content-Type: application/json' ${4:+--data-binary "$4"}
}
ask() { ip netns exec "$CLUSTER-client" curl -sf -m 2 "http://$(address "$1"):${2:-8080}/"; }
# The same for a load: most of what curl costs is the loading of its libraries, and busybox has none.
ask_cheaply() { timeout 2 nsenter --net="/run/netns/$CLUSTER-client" busybox wget -q -Y off -O - "http://$(address "$1"):8080/"; }

# within SECONDS COMMAND..: waits until the command succeeds. A long wait asks less often, because asking
# takes processor time from what it waits for.
within() {
    local limit=$1 start=$SECONDS tries=0
    shift
    until "$@" >/dev/null 2>&1; do
        [ $((SECONDS - start)) -lt "$limit" ] || return 1
        tries=$((tries + 1))
        sleep "0.$((tries <= 2 ? 1 : tries <= 5 ? 2 : tries <= 12 ? 3 : 6))"
    done
}

# --- Expectations of a command: each ends the script when it is not met. The command's output stays in
# $OUT and its errors in $ERR, for the expectations that follow it. A COMMAND may be a function.

run_command() { # COMMAND..: its exit code is in $CODE
    CODE=0 COMMAND="$*"
    OUT=$("$@" 2>"$WORK/errors") || CODE=$?
    ERR=$(cat "$WORK/errors")
}
unexpected() { fail "'${COMMAND:0:200}' $1; exit code $CODE, output '${OUT:0:2000}', errors '${ERR:0:2000}'"; }

expect_exit() { # CODE COMMAND..
    local code=$1
    shift
    run_command "$@"
    [ "$CODE" = "$code" ] || unexpected "did not exit with $code"
}
expect_error() { # PATTERN COMMAND..: it fails, and what it prints matches
    local pattern=$1
    shift
    run_command "$@"
    [ "$CODE" != 0 ] || unexpected "succeeded"
    expect_match "$pattern"
}
expect_output() { [ "$OUT" = "$1" ] || unexpected "did not print '$1'"; } # TEXT: all of it
expect_errors() { [ "$ERR" = "$1" ] || unexpected "did not print the errors '$1'"; }
expect_match() { # PATTERN: an extended regular expression, in the output or the errors
    grep -qE -- "$1" <<<"$OUT"$'\n'"$ERR" || unexpected "printed nothing that matches /$1/"
}
# holds [OPTION..] CONDITION <JSON: as jq -e, which in jq 1.6 also succeeds without any input or result.
holds() { jq -en "${@:1:$#-1}" "[inputs | (${!#})] | last"; }
expect_json() { holds "$1" <<<"$OUT" >/dev/null || unexpected "printed JSON without: $1"; } # CONDITION of jq
expect_absent() { # PATTERN COMMAND..: it succeeds, and no line of its output matches
    expect_exit 0 "${@:2}"
    ! grep -qE -- "$1" <<<"$OUT" || unexpected "printed something that matches /$1/"
}
expect_prints() { expect_exit 0 "${@:2}"; expect_output "$1"; } # TEXT COMMAND..: it succeeds and prints just that
expect_success() { expect_exit 0 "${@:2}"; expect_match "$1"; } # PATTERN COMMAND..: it succeeds and prints a match
expect_within() { within "$@" || fail "never true: ${*:2}"; }   # SECONDS COMMAND..
expect_match_within() { # SECONDS PATTERN COMMAND..: whether it succeeds or not
    within "$1" prints_match "${@:2}" || { run_command "${@:3}"; unexpected "never printed /$2/"; }
}
# The same as expect_match, expect_absent and expect_error, as conditions for `within`: PATTERN COMMAND..
prints_match() { "${@:2}" 2>&1 | grep -E -- "$1" >/dev/null; }
prints_no() { local text; text=$("${@:2}") && ! grep -qE -- "$1" <<<"$text"; }
fails_with() { local text; ! text=$("${@:2}" 2>&1) && grep -qE -- "$1" <<<"$text"; }
expect_running() { # MANAGER SERVICE COUNT
    within 60 running "$@" && return
    shoal "$1" service ps "$2" >&2
    shoal "$1" service why "$2" >&2
    fail "service $2 does not have $3 running tasks"
}
has_task_error() { shoal 1 service ps "$1" --format json | jq -r .ERROR | grep -qE -- "$2"; } # SERVICE PATTERN
expect_task_error() { within 60 has_task_error "$@" || { shoal 1 service ps "$1"; fail "no task of $1 has the error /$2/"; }; }
why_says() { shoal 1 service why "$1" | grep -qE "$2"; } # SERVICE PATTERN
expect_why() { within 90 why_says "$@" || fail "not /$2/: $(shoal 1 service why "$1")"; }
expect_ready() { # MANAGER HOST..
    local i
    for i in "${@:2}"; do
        within 60 node_is "$1" "$i" ready || { shoal "$1" node ls >&2; fail "host $i is not ready"; }
    done
}

# Waits until every node whose daemon runs has applied the cluster's present state and has nothing left to do:
# each task runs or has ended, names and ports are in force, and no operation is in progress.
# What follows may then be asked once, of any node.
expect_settled() { # [SECONDS]
    within "${1:-60}" is_settled || fail "the cluster does not settle: $(backlog)"
}
# The daemons are not asked at the same instant, so two rounds must find the same state.
is_settled() { local first; first=$(backlog) && [[ $first = settled* ]] && [ "$(backlog)" = "$first" ]; }
backlog() { # prints "settled" or what is left, and the figures that tell one state from the next
    local i requests=()
    for i in $(seq 1 "$HOSTS"); do
        ended "$(cat "$WORK/$i/pid")" || requests+=(--next -s -m 5 --unix-socket "$WORK/$i/run/shoal.sock" http://shoal/metrics)
    done
    curl "${requests[@]:1}" | awk -v asked=$((${#requests[@]} / 7)) '
        $1 ~ /^shoal_(member|leader|test_.*)$/ { sum[$1] += $2; count[$1]++ }
        $1 == "shoal_raft_applied_index" { if (!($2 in seen)) indexes++; seen[$2]; applied = $2 }
        $1 == "shoal_nodes_ready" { ready = $2 }
        /^shoal_operation\{.*state="in_progress"/ { operation = $1 }
        END {
            if (count["shoal_test_backlog"] != asked) left = "a daemon does not answer, or is no test build"
            else if (sum["shoal_leader"] != 1) left = "there is not one leader"
            else if (indexes != 1) left = "a manager is behind"
            else if (ready != sum["shoal_member"]) left = "the ready nodes are not those that run"
            else if (sum["shoal_test_version_held"] != sum["shoal_test_versions_sent"]) left = "an assignment is on its way"
            else if (sum["shoal_test_backlog"] > 0) left = "a task or a daemon has work left"
            else if (operation != "") left = operation
            print (left == "" ? "settled" : left), applied, sum["shoal_test_version_held"]
        }'
}

# --- Questions about the cluster, asked of manager $1

# rows MANAGER SERVICE: "task node" of every task that should run and does. Tests poll this most, and jq 1.6
# needs longer to start than the command to answer.
rows() {
    shoal "$1" service ps "$2" --format json |
        sed -n 's/.*"ID":"\([^"]*\)".*"NODE":"\([^"]*\)".*"DESIRED":"running".*"STATE":"running.*/\1 \2/p'
}
running() { [ "$(rows "$1" "$2" | wc -l)" -eq "$3" ]; }                      # MANAGER SERVICE COUNT
running_off() { [ "$(rows "$1" "$2" | grep -vcw "h$4")" -eq "$3" ]; }        # .. not on HOST
node_is() { shoal "$1" node ls --format json | grep "\"HOSTNAME\":\"h$2\"" | grep -q "\"$3\""; }
leads() { node_is "$1" "$2" leader; }                                       # MANAGER HOST
leader() { # the host that leads, as MANAGER sees it
    shoal "$1" node ls --format json | sed -n '/"MANAGER STATUS":"leader"/s/.*"HOSTNAME":".\([^"]*\)".*/\1/p'
}
# These two do without jq too. Both commands also print their answer when they exit with an error.
finds() { prints_match "\"Code\": *\"$2\"" shoal "$1" doctor --format json; }                 # MANAGER CODE
survives() { prints_match '"Verdict": *"survives"' shoal "$1" survival --format json "$2"; } # MANAGER STACK
# make_room MANAGER COMMAND...: the command frees the only full disk. A node measures its disk at intervals, so
# this waits until the manager has heard of both states: a late "full" would change the next placement.
make_room() {
    expect_match_within 30 '"DiskFull": *true' api "$1" GET /nodes
    "${@:2}"
    expect_within 30 prints_no '"DiskFull": *true' api "$1" GET /nodes
}
# runs_command HOST WORDS: a process in a container of that host has them on its command line
runs_command() {
    group_pids "/$GROUP/h$1/*" | sed 's|.*|/proc/&/cmdline|' | xargs -r cat 2>/dev/null |
        tr '\0' ' ' | grep -qF -- "$2"
}
runs_no_command() { ! runs_command "$@"; }
# containers HOST: "id pid" of every container that lives there: the same as long as nobody touched it
containers() {
    local dir pids pid stat fields oldest began
    group_dirs "/$GROUP/h$1/*" | while read -r dir; do
        oldest='' # not the lowest: numbers begin again at the end of their range
        mapfile -t pids <"$dir/cgroup.procs" || continue # the container has just gone
        for pid in "${pids[@]}"; do
            read -r stat <"/proc/$pid/stat" || continue
            read -ra fields <<<"${stat##*) }"
            [ -n "$oldest" ] && ((fields[19] > began || (fields[19] == began && pid > oldest))) || oldest=$pid began=${fields[19]}
        done
        [ -z "$oldest" ] || echo "${dir##*/} $oldest"
    done 2>/dev/null | sort -u
}

# --- Load: a command again and again; what it answered is counted.

load_start() { # NAME COMMAND..
    local name=$1
    shift
    (
        good=0 bad=0
        while [ -d "$WORK" ] && [ ! -e "$WORK/$name.stop" ]; do
            if "$@" >/dev/null 2>&1; then good=$((good + 1)); else bad=$((bad + 1)); fi
            sleep "${LOAD_PAUSE:-0.02}"
        done
        echo "$good $bad" >"$WORK/$name.load"
    ) &
}

load_stop() { # NAME: prints "GOOD BAD"
    : >"$WORK/$1.stop"
    within 30 test -s "$WORK/$1.load" || fail "the load '$1' does not end"
    cat "$WORK/$1.load"
}

# --- Hosts

switch_up() {
    ip netns add "$CLUSTER-sw"
    ip -n "$CLUSTER-sw" link add br0 type bridge
    ip -n "$CLUSTER-sw" link set br0 up
}

wire() { # NAME ADDRESS: a namespace on the switch
    ip netns add "$CLUSTER-$1"
    ip -n "$CLUSTER-sw" link add "p$1" type veth peer name eth0 netns "$CLUSTER-$1"
    ip -n "$CLUSTER-sw" link set "p$1" master br0 up
    ip -n "$CLUSTER-$1" addr add "$2/24" dev eth0
    ip -n "$CLUSTER-$1" link set lo up
    ip -n "$CLUSTER-$1" link set eth0 up
    ip -n "$CLUSTER-$1" route add default via 10.99.0.254
}

# A mount namespace of its own, which a host keeps over restarts of its daemon, as a machine would. What
# runs on a host has no output of the script's open: a kept cluster would hold up whoever reads that.
host_start() {
    mkdir -p "$WORK/$1/state" "$WORK/$1/run"
    setsid nsenter --net="/run/netns/$CLUSTER-$1" unshare -m -u --propagation private \
        sh -c "hostname h$1; echo \$\$ >'$WORK/$1/mounts.pid'; exec sleep infinity" \
        </dev/null >>"$WORK/$1/log" 2>&1 &
    disown
    within 30 test -s "$WORK/$1/mounts.pid" || fail "host $1"
}

daemon_start() { # HOST [OPTION..]
    [ -s "$WORK/$1/mounts.pid" ] || host_start "$1"
    rm -f "$WORK/$1/pid"
    daemon_run "$@" </dev/null >/dev/null 2>&1 &
    disown
    within 30 test -s "$WORK/$1/pid" && within 60 shoal "$1" version || fail "the daemon of host $1 does not answer"
}

# Notes a crash for the guard: the script may never ask that daemon again.
daemon_run() { # HOST [OPTION..]
    local status=0
    setsid nsenter -t "$(cat "$WORK/$1/mounts.pid")" -m -u -n \
        "$SHOAL" daemon --state-dir "$WORK/$1/state" --run-dir "$WORK/$1/run" \
        --cgroup-parent "/$GROUP/h$1" "${DAEMON_OPTIONS[@]}" "${@:2}" >>"$WORK/$1/log" 2>&1 &
    echo $! >"$WORK/$1/pid"
    wait $! || status=$?
    [ "$status" -gt 128 ] || return 0
    case $(kill -l "$status") in
    HUP | INT | KILL | TERM) ;; # the script's own
    *)
        echo "FAILED: the daemon of host $1 ended by SIG$(kill -l "$status"): $(tail -n 5 "$WORK/$1/log")" >>"$WORK/crashes"
        ;;
    esac
}

# Both wait for the exit: a killed daemon holds the lock of its state until its writes to the disk end.
daemon_kill() { ended "$(cat "$WORK/$1/pid")" || daemon_stop "$1" KILL; }
daemon_stop() { # HOST [SIGNAL]
    local pid
    pid=$(cat "$WORK/$1/pid")
    kill "-${2:-TERM}" "$pid"
    within 30 ended "$pid" || fail "the daemon of host $1 does not stop"
}
daemon_restart() { daemon_stop "$1" "$2"; daemon_start "$1" "${@:3}"; } # HOST SIGNAL [OPTION..]

# What a machine's init runs before it shuts down.
shut_down() { # HOST
    nsenter -t "$(cat "$WORK/$1/mounts.pid")" -m -u -n "$SHOAL" daemon --state-dir "$WORK/$1/state" \
        --run-dir "$WORK/$1/run" --cgroup-parent "/$GROUP/h$1" --shut-down >"$WORK/$1/down" 2>&1 ||
        fail "--shut-down on host $1: $(cat "$WORK/$1/down")"
}

# Disconnects a host and kills its daemon and its containers. The page cache survives, so a write that was
# never flushed is kept. To test that data survives a loss of power, use the lab, as chaos/power_*.sh do.
host_kill() {
    ip -n "$CLUSTER-$1" link set eth0 down
    daemon_kill "$1"
    group_kill "/$GROUP/h$1"
}

cluster_up() { # COUNT
    local i
    sweep
    HOSTS=$1
    echo "$GUARD $CLUSTER $HOSTS" >"$WORK/owner"
    switch_up
    for i in $(seq 1 "$HOSTS"); do
        wire "$i" "$(address "$i")"
        daemon_start "$i"
    done
    wire client 10.99.0.100
}

cluster_join() { # [MANAGERS]: all hosts, the first so many (3) as managers
    local i managers=${1:-3} role
    shoal 1 init --advertise-addr "$(address 1)" >/dev/null || fail "init"
    for i in $(seq 2 "$HOSTS"); do
        role=$([ "$i" -le "$managers" ] && echo manager || echo worker)
        shoal "$i" join --token "$(shoal 1 token "$role" -q)" --advertise-addr "$(address "$i")" \
            "$(address 1):2377" >/dev/null || fail "join of host $i"
    done
    for i in $(seq 1 "$HOSTS"); do
        within 30 node_is 1 "$i" ready || { shoal 1 node ls; fail "host $i is not ready"; }
    done
}

# An image: a shell and a web server of busybox, curl, and further programs. Static programs cannot resolve
# names through glibc; curl, with its libraries, can.
make_image() { make_small_image curl "$@"; } # [PROGRAM..]

# The same without curl, whose libraries cost each host half a second to unpack and hash. Prefer this one.
make_small_image() { # [PROGRAM..]
    local root=$WORK/root applet program
    mkdir -p "$root"/{bin,etc,proc,sys,dev,tmp,run}
    cp "$(command -v busybox)" "$root/bin/busybox"
    for applet in sh sleep echo httpd wget ping nslookup ip cat hostname mkdir seq sed head; do
        ln -sf busybox "$root/bin/$applet"
    done
    for program in "$@"; do
        cp -L "$(command -v "$program")" "$root/bin/$program"
        ldd "$(command -v "$program")" | grep -o '/[^ ]*' | xargs -r cp -L --parents -t "$root"
    done
    cp --parents /lib/*/libnss_{dns,files}.so.2 "$root" 2>/dev/null || true # glibc before 2.34 loads them
    echo 'hosts: files dns' >"$root/etc/nsswitch.conf"
    echo 'root:x:0:0:root:/:/bin/sh' >"$root/etc/passwd"
    tar -C "$root" -cf "$WORK/image.tar" .
}

# Makes a program report another version of the same length. Versions of symbols, such as LIBBPF_0.6.0, stay.
rename_version() { LC_ALL=C sed -i "s/\([^_]\)${2//./\\.}\\x00/\\1$3\\x00/g" "$1"; } # PROGRAM OLD NEW

# A web server as a service's command: says TEXT and the container's name.
web_server() { # TEXT
    echo "mkdir -p /www; echo \"$1 \$(hostname)\" >/www/index.html; exec httpd -f -v -p 80 -h /www"
}

# --- The end

group_dirs() { # /PATTERN: in every hierarchy
    local - hierarchy dir
    set +f
    for hierarchy in /sys/fs/cgroup /sys/fs/cgroup/*; do
        [ ! -L "$hierarchy" ] || continue
        for dir in "$hierarchy"$1; do [ ! -d "$dir" ] || echo "$dir"; done
    done
}
group_find() { # /PATTERN EXPRESSION..: find, below these groups
    local dirs
    mapfile -t dirs < <(group_dirs "$1")
    [ ${#dirs[@]} = 0 ] || find "${dirs[@]}" "${@:2}"
}
group_pids() { group_find "$1" -name cgroup.procs -exec cat {} + | sort -un; }
group_kill() { # with cgroup v1, a frozen process dies only when it is thawed
    local pid state
    for pid in $(group_pids "$1"); do kill -9 "$pid" 2>/dev/null || true; done
    for state in $(group_find "$1" -name freezer.state); do echo THAWED >"$state" || true; done
}
group_gone() {
    group_kill "$1"
    group_find "$1" -depth -type d -exec rmdir {} +
    [ -z "$(group_dirs "$1")" ]
}

processes_below() { # pids whose command line names our work directory; the brackets keep grep from finding itself
    grep -lsa -- "${WORK:?}[/]" /proc/[0-9]*/cmdline 2>/dev/null | sed 's|/proc/\([0-9]*\)/.*|\1|' | grep -vx "$$" || true
}

tree_kill() { # a process and its children, by pid
    local child
    for child in $(cat "/proc/$1/task/$1/children" 2>/dev/null); do tree_kill "$child"; done
    kill -9 "$1" 2>/dev/null
}

# Kills the daemons, and conmon with what it watches. Succeeds only if none was left, because a daemon may start
# a detached process between the listing and its death.
processes_gone() {
    local pid pids
    pids=$(processes_below)
    for pid in $pids; do tree_kill "$pid"; done
    [ -z "$pids" ]
}

ended() { ! kill -0 "$1" 2>/dev/null; }

# Before a test freezes file systems: processes that wait for one could not be killed.
thaw_at_exit() { printf '%s\n' "$@" >>"$WORK/to-thaw"; } # DIRECTORY..: in this order

cluster_down() {
    local i ns
    : "${WORK:?}" "${GROUP:?}" "${CLUSTER:?}" # empty, they would match the whole machine
    [ ! -e "$WORK/to-thaw" ] || xargs -n 1 fsfreeze -u <"$WORK/to-thaw" 2>/dev/null
    within 30 processes_gone
    within 30 group_gone "/$GROUP"
    for i in $(seq 1 "$HOSTS"); do
        [ -s "$WORK/$i/mounts.pid" ] && kill -9 "$(cat "$WORK/$i/mounts.pid")" 2>/dev/null
    done
    for ns in $(ip netns list 2>/dev/null | awk '{print $1}' | grep "^$CLUSTER-"); do ip netns del "$ns"; done
    for i in $(grep -s " ${WORK}[/ ]" /proc/mounts | awk '{print $2}' | sort -r); do umount -l "$i"; done
    rm -rf "$WORK" 2>/dev/null
}

# Clusters whose guard is gone and did not mean to leave them; with an argument, the kept ones too.
sweep() {
    local owner pid
    for owner in /tmp/shoal-e2e.*/owner; do
        [ -s "$owner" ] || continue
        (
            set +e
            read -r pid CLUSTER HOSTS 2>/dev/null <"$owner" || exit 0 # its guard has just removed it
            WORK=${owner%/owner} GROUP=shoal-$CLUSTER
            if [ -e "$WORK/kept" ]; then [ -n "${1:-}" ]; else ended "$pid"; fi && cluster_down
            true
        )
    done
}

# --- The guard: runs the script again as a child in a process group of its own. A terminal's Ctrl-C
# reaches the guard alone, whose `wait` notices it at once; a shell that waits for a program may not.

interrupted() {
    INTERRUPTED=1
    kill -KILL -- "-$CHILD" 2>/dev/null
}

# Keeps each report of the daemons' loop check with the line before it. They fail no test: a busy disk causes some.
keep_slow_turns() {
    local found
    found=$(grep -shB 1 --no-group-separator 'slow turn' "$WORK"/*/log) || [ -n "$found" ] || return 0
    printf '== %s\n%s\n' "$PWD/$(basename "$0")" "$found" >>"$SHOAL_BUILD/slow-turns.log"
}

# The containers' own overlayfs cannot write to another one, such as the root of a privileged container.
cover_with_disk() {
    truncate -s 64G "$WORK/disk" && PATH=$PATH:/usr/sbin:/sbin mkfs.ext4 -q -J size=16 "$WORK/disk" &&
        mount -o loop,noinit_itable "$WORK/disk" "$WORK" && chmod 700 "$WORK" && return
    rm -rf "$WORK"
    skip "/tmp is on overlayfs, and no loop device can stand in for it"
}

guard() { # ARGUMENTS OF THE SCRIPT..
    local status=0
    [ -z "${SHOAL_LACKS:-}" ] && unshare -m -n true 2>/dev/null || skip "${SHOAL_LACKS:-needs root with all privileges}"
    INTERRUPTED='' CHILD=
    export GUARD=$$ CLUSTER=sh$$ GROUP=shoal-sh$$ WORK
    WORK=$(mktemp -d /tmp/shoal-e2e.XXXXXX)
    [ "$(stat -f -c %T "$WORK")" != overlayfs ] || cover_with_disk
    set +e -m
    bash "$PWD/$(basename "$0")" "$@" &
    CHILD=$!
    trap interrupted INT TERM HUP
    set +m
    wait "$CHILD"
    status=$?
    trap '' INT TERM HUP
    kill -KILL -- "-$CHILD" 2>/dev/null # what it left in the background
    [ ! -s "$WORK/crashes" ] || { cat "$WORK/crashes" >&2; status=1; }
    [ -z "$INTERRUPTED" ] || status=130
    keep_slow_turns
    HOSTS=0
    [ ! -s "$WORK/owner" ] || read -r _ _ HOSTS <"$WORK/owner"
    if [ -n "${KEEP:-}" ] && [ -z "$INTERRUPTED" ] && [ "$HOSTS" -gt 0 ]; then
        : >"$WORK/kept"
    else
        cluster_down
    fi
    exit $status
}

[ "${GUARD:-}" = "$PPID" ] || guard "$@"
