#!/usr/bin/env bash
# ./dev bench scale [NODES]..: clusters of real daemons in network namespaces of this machine, three of
# them managers; the workers all join at once. One table for each size (40 100 200; at most 250).
# IDLE_S sets the seconds of the idle row; 0 leaves it out. CALM_RESTART=0 leaves out the workers' restart.
set -eu
cd "$(dirname "$0")"
if [ $# != 1 ]; then
    [ $# != 0 ] || set -- 40 100 200
    for size; do bash ./run.sh "$size"; done
    exit
fi
. ../../e2e/lib_cluster.sh
. ../../e2e/lib_scale.sh

need jq
IDLE_S=${IDLE_S:-20}

# Sums over the daemons of hosts 1 to COUNT.
proc_files() { for i in $(seq "$1"); do echo "/proc/$(<"$WORK/$i/pid")/$2"; done; } # COUNT FILE
cpu_ms() { proc_files "$1" stat | xargs awk -v hz="$(getconf CLK_TCK)" '{ t += $14 + $15 } END { print t * 1000 / hz }'; }
memory_kb() { proc_files "$1" smaps_rollup | xargs awk '/^Pss:/ { k += $2 } END { print k }'; }
sent() { proc_files "$1" net/dev | xargs awk '$1 == "eth0:" { p += $11; b += $10 } END { print p, b }'; }

measure() { # WHAT COMMAND..
    local start all first
    start=$(milliseconds) all=$(cpu_ms "$HOSTS") first=$(cpu_ms 1)
    "${@:2}"
    printf '  %-16s %6d ms; processor time: all daemons %6d ms, first manager %5d ms; %5d kB per daemon\n' "$1" \
        $(($(milliseconds) - start)) $(($(cpu_ms "$HOSTS") - all)) $(($(cpu_ms 1) - first)) $(($(memory_kb "$HOSTS") / HOSTS))
}

idle() {
    local before
    sleep 15 # daemons return the memory of their start
    before=$(sent "$HOSTS")
    measure "idle" sleep "$IDLE_S"
    echo "$before $(sent "$HOSTS")" | awk -v n=$((HOSTS * IDLE_S)) \
        '{ printf "  an idle host sends %.2f packets/s, %.0f bytes/s\n", ($3 - $1) / n, ($4 - $2) / n }'
}

restart_daemon() { # HOST
    local pid
    pid=$(<"$WORK/$1/pid")
    kill "$pid"
    tail --pid="$pid" -s 0.5 -f /dev/null # a loop would start 400 programs a second
    daemon_run "$1"
}

starts() { cat "$WORK"/*/log | grep -c 'daemon.* ready: '; }
elections() { cat "$WORK"/[123]/log | grep -c 'became leader'; }
log_lengths() { for i in 1 2 3; do wc -l <"$WORK/$i/log"; done; }
task_ids() { api 1 GET /tasks 2>/dev/null | jq -r '.[].ID' | sort; }
have_started() { [ "$(starts)" = "$1" ] || { sleep 0.5 && false; }; } # COUNT

# Each daemon starts as soon as its predecessor has ended, as under systemd.
restart_from() { # HOST: it and all later ones
    local i expected=$(($(starts) + HOSTS - $1 + 1))
    for i in $(seq "$1" "$HOSTS"); do
        restart_daemon "$i" </dev/null >/dev/null 2>&1 &
        disown
    done
    within 240 have_started "$expected" || fail "not all daemons have started again"
    within 180 counts_all /nodes '"State":"ready"' || fail "not all nodes are ready again"
}

# Without the processor time of daemons, because theirs begins again.
measure_restart() {
    local start
    start=$(milliseconds)
    restart_from 4
    printf '  %-16s %6d ms\n' "workers restart" $(($(milliseconds) - start))
    measure "next service" scale_deploy_on_wide again
    say "  tasks that were replaced: $(($(task_ids | wc -l) - 2 * HOSTS))"
}

# Merges the managers' logs by time, without the lines about single workers, which would hide the rest.
show_elections() { # LENGTH..: of each manager's log, before the restart
    local i
    for i in 1 2 3; do
        tail -n "+$((${!i} + 1))" "$WORK/$i/log" | sed "s/ / manager $i: /"
    done | grep -Ev 'gossip: node |link: (link to|refused)' | LC_ALL=C sort -s -k1,1 |
        grep -B 20 -A 5 'became leader' | cut -c 1-200 | sed 's/^/      /'
}

# The managers restart too. The cluster has recovered when every node has carried out a new order,
# because the state "ready" may be from before the restart. Only tasks that could run elsewhere are ever replaced.
measure_overload() {
    local start elected lengths loops=()
    expect_exit 0 shoal 1 service create -d --name movable --replicas $((HOSTS / 4)) small:1 busybox sleep 1d
    expect_within 180 running 1 movable $((HOSTS / 4))
    elected=$(elections)
    mapfile -t lengths < <(log_lengths)
    task_ids >"$WORK/tasks"
    for _ in 1 2; do
        while :; do :; done &
        loops+=($!)
    done
    start=$(milliseconds)
    restart_from 1
    say "  all restart beside two busy loops"
    printf '    %-14s %6d ms\n' "all are ready" $(($(milliseconds) - start))
    scale_deploy_on_wide afterwards
    printf '    %-14s %6d ms\n' "a service runs" $(($(milliseconds) - start))
    kill "${loops[@]}"
    say "    elections: $(($(elections) - elected));" \
        "tasks that were replaced: $(($(task_ids | comm -13 "$WORK/tasks" - | wc -l) - HOSTS))"
    show_elections "${lengths[@]}"
}

say "$1 nodes"
scale_up "$1"
measure "join" scale_join
measure "global service" scale_deploy
[ "$IDLE_S" = 0 ] || idle
[ "${CALM_RESTART:-1}" = 0 ] || measure_restart
say "  leaders elected: $(elections)"
measure_overload
