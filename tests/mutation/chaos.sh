#!/usr/bin/env bash
# Bugs put into one part of the product at a time: a scenario on real nodes must notice each, and the
# rules that it breaks are printed. Only a copy of the changed file is compiled, and linked before the
# library that has the sound one. Usage: chaos.sh [NAME..]
set -eu
: "${SHOAL_BUILD:?build directory}" "${SHOAL_SOURCE:?source directory}"
skip() { echo "skipped: $*"; exit 77; }
[ "$(id -u)" = 0 ] || skip "needs root"
[ -x "$SHOAL_BUILD/shoal" ] || skip "this build has no $SHOAL_BUILD/shoal"
[ -f "$SHOAL_BUILD/build.ninja" ] || skip "needs a build with ninja"
unshare -n true 2>/dev/null || skip "network namespaces cannot be made here"
for tool in crun conmon nft busybox jq python3; do
    command -v "$tool" >/dev/null || skip "$tool is not installed"
done
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
commands=$(ninja -C "$SHOAL_BUILD" -t commands shoal)

# Compiles as the build does, but from the copy.
make_shoal() { # FOLDER FILE
    local compile link program=shoal
    [[ $2 != node/worker/mirror/* ]] || program=shoal-mirror
    cp "$SHOAL_BUILD"/{shoal,shoal-mirror} "$1"
    compile=$(grep -F -- " -c $SHOAL_SOURCE/$2" <<<"$commands")
    compile=${compile%% -MD *}
    link=$(grep -F -- " -o $program " <<<"$commands")
    link=${link#*&& }
    link=${link%% && :*}
    (cd "$SHOAL_BUILD" && eval "$compile -w -c $1/$2 -o $1/bug.o" &&
        eval "${link/ -o $program / $1/bug.o -o $1/$program }")
}

broken_rules() { # REPORT
    jq -r '[.findings[] | .rule + ": " + .text] | unique_by(split(":")[0]) | join("; ")' "$1" 2>/dev/null |
        cut -c 1-240
}

try() { # NAME FILE OLD NEW SCENARIO
    local own=$work/$1 began=$SECONDS rules
    mkdir -p "$own/$(dirname "$2")"
    python3 - "$SHOAL_SOURCE/$2" "$own/$2" "$3" "$4" <<'PY' || return
import sys
source, copy, old, new = sys.argv[1:]
text = open(source).read()
if text.count(old) != 1:
    sys.exit(f"{source}: {text.count(old)} times: {old}")
open(copy, "w").write(text.replace(old, new))
PY
    make_shoal "$own" "$2" || return
    if "$own/shoal" chaos lab --quiet --seed 1 --report "$own/report.json" \
        "$SHOAL_SOURCE"/chaos/scenarios/*/"$5.txt" >"$own/log" 2>&1; then
        echo "$1: NOT NOTICED by $5 after $((SECONDS - began)) s"
        return
    fi
    rules=$(broken_rules "$own/report.json")
    [ -n "$rules" ] || { echo "$1: $5 could not run: $(tail -n 1 "$own/log")"; return; }
    echo "$1: noticed by $5 after $((SECONDS - began)) s: $rules"
    : >"$own/noticed"
}

only=$* tried=0
mutate() { # as try(); two at the same time
    [ -z "$only" ] || [[ " $only " == *" $1 "* ]] || return 0
    [ $((tried += 1)) -le 2 ] || wait -n || true
    try "$@" &
}

mutate raft-reads-before-it-has-applied raft/read.c \
    'read->index <= r->applied_index' 'read->index != 0' disk-slow
mutate raft-never-flushes-its-log node/transport/driver/raft_disk.c \
    'return fdatasync(fd) < 0 ? -errno : 0;' 'return 0;' nodes-without-power
mutate control-drains-without-waiting-for-nodes node/manager/control/plan/leave.c \
    '!has_clients(p, t) || is_routed(p, t)' 'true' service-updated
mutate gossip-forgets-who-returned gossip/view.c \
    'else if (!r.left && before != GOSSIP_ALIVE)' 'else if (!r.left && before == GOSSIP_SUSPECT)' worker-cut-off
mutate control-keeps-tasks-of-dead-nodes node/manager/control/plan/leave.c \
    'n == NULL || node_is_down(n)' 'n == NULL' worker-without-power
mutate agent-misses-exits-while-away node/worker/agent/runner.c \
    'if (o->started && !o->running)' 'if (o->started && !o->running && o->exit_code == 0)' nodes-without-power
mutate overlay-sends-to-tasks-that-are-not-ready overlaynet/names/services_table.c \
    'return b->ready && !b->gateway' 'return !b->gateway' service-updated
mutate runtime-leaks-a-descriptor runtime/container/container_end.c \
    'close_fd(&c->conmon_fd);' 'c->conmon_fd = -1;' service-updated
mutate mirror-never-flushes node/worker/mirror/protocol/mirror.c \
    'r->cfg.io->begin_sync(r->cfg.ctx);' 'r->is_syncing = false;' mirror-returns-alone
mutate history-sends-nothing node/manager/history/outbox.c \
    'now >= o->due_at ? count : 0' '0' owner-told
wait
noticed=$(find "$work" -name noticed | wc -l)
echo "$noticed of $tried bugs noticed"
[ "$noticed" = "$tried" ]
