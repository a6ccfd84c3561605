#!/usr/bin/env bash
# Mixed use of a manager and a worker that were built with a sanitizer. README.md has the options and the verdict.
set -eu
cd "$(dirname "$0")"
. ../e2e/lib_cluster.sh
. ./lib_clients.sh
. ./lib_uses.sh

MINUTES=${1:-60} PAUSE=${PAUSE:-0} SEED=${SEED:-1}
[[ $MINUTES =~ ^[0-9]+$ && $SEED =~ ^[0-9]+$ && $PAUSE =~ ^[0-9.]+$ ]] ||
    { echo "usage: [SEED=N] [PAUSE=SECONDS] [USES='NAME..'] ./dev soak [MINUTES] [asan|tsan]" >&2; exit 2; }
read -ra USES <<<"${USES:-$(compgen -A function use_ | sed 's/^use_//' | xargs)}"
for use in "${USES[@]}"; do
    declare -F "use_$use" >/dev/null || { echo "USES: lib_uses.sh has no use_$use" >&2; exit 2; }
done
need jq docker openssl ss gdb

# ASan keeps 256 MB of freed memory by default, which two daemons need not hold for an hour.
mkdir "$WORK/reports"
export ASAN_OPTIONS=log_path=$WORK/reports/asan:detect_leaks=1:quarantine_size_mb=4:allocator_release_to_os_interval_ms=1000
export UBSAN_OPTIONS=log_path=$WORK/reports/ubsan:print_stacktrace=1
export TSAN_OPTIONS=log_path=$WORK/reports/tsan:atexit_sleep_ms=0:die_after_fork=0:exitcode=0
TSAN_OPTIONS+=:suppressions=$PWD/../gate/tsan-suppressions.txt

problem() { say "PROBLEM: $*" | tee -a "$WORK/problems"; }

declare -A PRINTED # bytes of each report
print_reports() {
    local report from
    for report in "$WORK"/reports/*; do
        [ -s "$report" ] || continue
        from=${PRINTED[$report]:-0}
        tail -c "+$((from + 1))" "$report" >"$WORK/news"
        [ -s "$WORK/news" ] || continue
        PRINTED[$report]=$((from + $(stat -c %s "$WORK/news")))
        cat "$WORK/news"
        problem "${report##*/}: $(grep -E 'SUMMARY|runtime error' "$WORK/news" || head -n 2 "$WORK/news")"
    done
}

daemons_live() {
    local i
    for i in 1 2; do
        ended "$(cat "$WORK/$i/pid")" || continue
        tail -n 30 "$WORK/$i/log"
        problem "the daemon of host $i has ended"
        return 1
    done
}

# A use that fails is a problem, but does not end the run: the hour should show more than its first fault.
run_use() { # NAME
    local seed=$RANDOM status=0
    (RANDOM=$seed && "use_$1") >"$WORK/output" 2>&1 &
    wait $! || status=$?
    [ "$status" != 0 ] || { count "$1"; return; }
    cat "$WORK/output"
    problem "round $ROUND: $1 failed"
    remove_all
}

shuffle_uses() {
    local i j name
    for ((i = ${#USES[@]} - 1; i > 0; i--)); do
        j=$((RANDOM % (i + 1))) name=${USES[i]}
        USES[i]=${USES[j]} USES[j]=$name
    done
}

is_idle() { # HOST
    prints_no . d "$1" ps -aq && prints_no shoal.sock host "$1" ss -Hx &&
        prints_no ':(2376|5000) ' host "$1" ss -Ht state established state close-wait
}

# Resident memory would mostly show the sanitizer's own, which grows for hours.
heap_kb() { # PID
    gdb -q -nx -batch -readnever -p "$1" -ex 'print (unsigned long)__sanitizer_get_current_allocated_bytes() / 1024' 2>&1 |
        sed -n 's/^\$1 = //p' | grep .
}

# A manager has its Raft log in memory too, up to a limit that an hour does not reach. Segments begin as zeros.
log_kb() { # HOST
    echo $(($(cat "$WORK/$1"/state/raft/*.wal 2>/dev/null | tr -d '\0' | wc -c) / 1024))
}

# The least of three looks: a timer's work may hold a descriptor or a thread for a moment.
sample() { # HOST
    local pid heap
    pid=$(cat "$WORK/$1/pid")
    eventually is_idle "$1" || problem "round $ROUND: host $1 keeps containers or connections: $(d "$1" ps -a; host "$1" ss -tx)"
    heap=$(heap_kb "$pid") || problem "round $ROUND: gdb cannot read the size of the heap on host $1"
    heap=$((${heap:-0} - $(log_kb "$1")))
    for _ in 1 2 3; do
        sleep 1
        echo "$(find "/proc/$pid/fd" -mindepth 1 2>/dev/null | wc -l) $(wc -l <"/proc/$pid/mountinfo")" \
            "$(awk '/^Threads/ { print $2 }' "/proc/$pid/status") $heap"
    done | awk -v head="round $ROUND host $1" '
        { for (i = 1; i <= 4; i++) if (NR == 1 || $i < least[i]) least[i] = $i }
        END { print head, "descriptors", least[1], "mounts", least[2], "threads", least[3], "memory_kb", least[4] }' |
        tee -a "$WORK/samples"
}

keep_logs() { for i in 1 2; do cp "$WORK/$i/log" "$SHOAL_BUILD/soak-host$i.log"; done; }

set_up
RANDOM=$SEED ROUND=0 END=$((SECONDS + MINUTES * 60))
say "seed $SEED, $MINUTES minutes, $PAUSE s between uses: ${USES[*]}"
while [ "$ROUND" = 0 ] || [ "$SECONDS" -lt "$END" ]; do
    ROUND=$((ROUND + 1))
    shuffle_uses
    for use in "${USES[@]}"; do
        run_use "$use"
        daemons_live || break 2
        sleep "$PAUSE"
    done
    sample 1
    sample 2
    print_reports
    keep_logs
done

for i in 2 1; do # leaks are reported at the exit
    pid=$(cat "$WORK/$i/pid")
    kill "$pid" 2>/dev/null || continue
    eventually ended "$pid" || problem "the daemon of host $i does not stop"
    ! grep 'still pending' "$WORK/$i/log" || problem "the daemon of host $i gave up waiting, so leaks were not looked for"
done
print_reports
keep_logs
touch "$WORK"/{samples,counts,problems}
while read -r line; do
    if [[ $line = grows* ]]; then problem "$line"; else say "$line"; fi
done < <(awk -f growth.awk "$WORK/samples")
[ ! -s "$WORK/crashes" ] || problem "$(cat "$WORK/crashes")"
say "succeeded in $ROUND rounds: $(sort "$WORK/counts" | uniq -c | awk '{ printf "%s%s %s", (NR > 1 ? ", " : ""), $2, $1 }')"
[ ! -s "$WORK/problems" ] || { cat "$WORK/problems"; say "soak: FAILED"; exit 1; }
say "soak: passed"
