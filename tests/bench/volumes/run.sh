#!/usr/bin/env bash
# Moves of volumes against plain rsync between the same two hosts, the freeze of a task with two volumes, and a restore.
# MEGABYTES and FILES set the sizes. With the argument `directories`, `large`, `stacks`, `migration`, `mirror`, `slow`, `postgres`, `restore`, `reach`, `rewind` or `rewind_wordpress`, it runs that script instead.
set -eu
cd "$(dirname "$0")"
[ $# = 0 ] || exec "./$1.sh"
. ../../e2e/lib_cluster.sh
. ../../e2e/lib_volume.sh

need jq rsync python3
MEGABYTES=${MEGABYTES:-1000} FILES=${FILES:-100000}

peak_kb() { awk '/VmHWM/ { print $2 }' "/proc/$(cat "$WORK/$1/pid")/status"; }

# Milliseconds, over TCP without encryption, and on disk as a move's copy is.
plain_rsync() { # FROM TO
    local start pid
    mkdir "$WORK/plain"
    printf 'log file = /dev/null\nreverse lookup = no\n[copy]\npath = %s\nuid = 0\ngid = 0\nread only = no\n' \
        "$WORK/plain" >"$WORK/rsyncd.conf"
    ip netns exec "$CLUSTER-$2" rsync --daemon --no-detach --config="$WORK/rsyncd.conf" \
        --address="$(address "$2")" </dev/null >/dev/null 2>&1 &
    pid=$!
    expect_within 10 host "$1" rsync "$(address "$2")::"
    start=$(milliseconds)
    host "$1" rsync -aHAXS --numeric-ids "$(data_on "$1")/" "$(address "$2")::copy/" || [ $? = 24 ]
    sync -f "$WORK/plain"
    echo $(($(milliseconds) - start))
    kill "$pid"
    rm -rf "$WORK/plain"
}

# Before cluster_up. Each rsync that sends for a daemon notes when it starts.
note_passes() {
    mkdir "$WORK/bin"
    cat >"$WORK/bin/rsync" <<T
#!/bin/sh
case "\$*" in *--rsh*) date +%s%3N >>"$WORK/passes" ;; esac
exec $(command -v rsync) "\$@"
T
    chmod +x "$WORK/bin/rsync"
    PATH=$WORK/bin:$PATH
}

# The first pass lasts from the command until the second begins; by then the copy is on disk. The pause is the
# longest gap in the task's own log.
measure() { # TITLE FROM TO
    local plain start first lines
    sync -f "$WORK"
    plain=$(plain_rsync "$2" "$3")
    sync -f "$WORK"
    : >"$(data_on "$2")/alive"
    : >"$WORK/passes"
    start=$(milliseconds)
    expect_exit 0 shoal 1 volume move data "h$3"
    first=$(($(sed -n 2p "$WORK/passes") - start))
    expect_within 600 db_is_on "$3"
    lines=$(wc -l <"$(data_on "$3")/alive")
    expect_within 30 awk -v n="$lines" 'END { exit NR <= n }' "$(data_on "$3")/alive"
    awk -v title="$1" -v plain="$plain" -v first="$first" -v kb="$(peak_kb "$2") / $(peak_kb "$3")" '
        NR > 1 && $1 - last > gap { gap = $1 - last } { last = $1 }
        END { printf "%s: first pass %d ms, rsync %d ms, ratio %.2f; pause %.2f s; peak memory %s kB\n",
              title, first, plain, first / plain, gap, kb }' "$(data_on "$3")/alive"
}

note_passes
cluster_up 2
make_image
cluster_join 1
for i in 1 2; do expect_exit 0 shoal "$i" image import "$WORK/image.tar" web:1; done
db_create 1 'while :; do read -r up _ </proc/uptime; echo $up >>/data/alive; i=$(((i + 1) % 10));
    [ ! -e /data/large ] || head -c 1000000 /dev/urandom >/data/changing$i; sleep 0.1; done'
say "before: peak memory $(peak_kb 1) / $(peak_kb 2) kB"

mkdir "$(data_on 1)/large"
head -c "${MEGABYTES}000000" /dev/urandom | split -b 10000000 - "$(data_on 1)/large/"
measure "$MEGABYTES MB with 10 MB changing (ratio at most 1.5, pause under 3 s)" 1 2

rm -rf "$(data_on 2)/large" "$(data_on 2)"/changing*
python3 - "$(data_on 2)" "$FILES" <<'P'
import os, sys
for i in range(int(sys.argv[2])):
    folder = f"{sys.argv[1]}/{i // 500}"
    os.makedirs(folder, exist_ok=True)
    open(f"{folder}/{i}", "wb").write(os.urandom(1000))
P
measure "$FILES small files (pause under 5 s)" 2 1

# The freeze is the longest gap in the task's log, which a loop of its own writes to memory.
expect_exit 0 shoal 1 service rm db
expect_exit 0 shoal 1 service create --name pair --constraint node.hostname==h1 --stop-signal KILL \
    --mount type=volume,source=a,target=/a --mount type=volume,source=b,target=/b web:1 sh -c '
    while :; do read -r up _ </proc/uptime; echo $up >>/dev/shm/alive; sleep 0.02; done &
    while :; do i=$(((i + 1) % 10)); for v in a b; do head -c 1000000 /dev/urandom >/$v/changing$i; done; sleep 0.1; done'
expect_match_within 30 '^b +h1 +held' shoal 1 volume ls --cluster
for name in a b; do
    head -c "${MEGABYTES}000000" /dev/urandom | split -b 10000000 - "$(volumes_of 1)/$name/_data/"
    expect_exit 0 shoal 1 volume standby --every 1h $name h2
done
freezes=
for _ in 1 2 3 4 5; do
    expect_exit 0 shoal 1 exec pair.1 sh -c ': >/dev/shm/alive'
    expect_exit 0 shoal 1 volume standby --every 1h a h2
    freezes+=$(shoal 1 exec pair.1 cat /dev/shm/alive |
        awk 'NR > 1 && $1 - last > gap { gap = $1 - last } { last = $1 } END { printf " %.2f", gap }')
done
say "two volumes of $MEGABYTES MB with 10 MB changing in each (freeze under 2 s): freezes$freezes s;" \
    "peak memory $(peak_kb 1) / $(peak_kb 2) kB"

expect_exit 0 shoal 1 service rm pair
./restore.sh
./restore_stack.sh
