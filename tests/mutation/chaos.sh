#!/usr/bin/env bash
# Bugs put into one part of the product at a time: a scenario on real nodes must notice each, and the
# rules that it breaks are printed. Usage: chaos.sh [NAME..]
set -eu
. "$(dirname "$0")/lib_plant.sh"

broken_rules() { # REPORT
    jq -r '[.findings[] | .rule + ": " + .text] | unique_by(split(":")[0]) | join("; ")' "$1" 2>/dev/null |
        cut -c 1-240
}

try() { # NAME FILE OLD NEW SCENARIO
    local own=$work/$1 began=$SECONDS rules
    plant "$own" "$2" "$3" "$4" || return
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
mutate control-drains-without-waiting-for-nodes node/manager/plan/leave.c \
    '!has_clients(p, t) || is_routed(p, t)' 'true' service-updated
mutate gossip-forgets-who-returned gossip/view.c \
    'else if (!r.left && before != GOSSIP_ALIVE)' 'else if (!r.left && before == GOSSIP_SUSPECT)' worker-cut-off
mutate control-keeps-tasks-of-dead-nodes node/manager/plan/leave.c \
    'n == NULL || node_is_down(n)' 'n == NULL' worker-without-power
mutate agent-misses-exits-while-away node/worker/agent/runner.c \
    'if (o->started && !o->running)' 'if (o->started && !o->running && o->exit_code == 0)' nodes-without-power
mutate overlay-sends-to-tasks-that-are-not-ready overlaynet/names/services_table.c \
    'return b->ready && is_in_reach(t, b);' 'return is_in_reach(t, b);' service-updated
mutate runtime-leaks-a-descriptor runtime/container/container_end.c \
    'close_fd(&c->conmon_fd);' 'c->conmon_fd = -1;' service-updated
mutate mirror-never-flushes mirror/protocol/mirror.c \
    'replica_begin_sync(r);' '(void)r;' mirror-returns-alone
mutate history-sends-nothing node/manager/history/outbox.c \
    'now >= o->due_at ? count : 0' '0' owner-told
wait
noticed=$(find "$work" -name noticed | wc -l)
echo "$noticed of $tried bugs noticed"
[ "$noticed" = "$tried" ]
