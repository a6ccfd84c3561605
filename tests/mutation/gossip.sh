#!/usr/bin/env bash
# Puts known bugs of gossip systems into a copy of the core, one at a time: a unit test must fail each
# time. A mutation also fails if its original line has changed, so the list stays valid. Usage:
# gossip.sh [NAME..]
set -euo pipefail
: "${SHOAL_SOURCE:=$(cd "$(dirname "$0")/../.." && pwd)}"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
ulimit -c 0
tests="core parts merge seeds world" # the quickest first
flags=(-std=c23 -O1 -g0 -w -D_GNU_SOURCE -I"$work" -I"$work/tests/unit/gossip")
libs=(-lsodium -lcmocka -lm)
mkdir -p "$work/tests/unit"
cp -r "$SHOAL_SOURCE/gossip" "$SHOAL_SOURCE/base" "$work/"
mkdir -p "$work/chaos/sim/gossip"
cp "$SHOAL_SOURCE"/chaos/sim/gossip/world* "$work/chaos/sim/gossip"
cp -r "$SHOAL_SOURCE/tests/unit/gossip" "$work/tests/unit/"
cp -r "$SHOAL_SOURCE/tests/support" "$work/tests/"

base=()
for b in check err collections/array collections/heap prng id buf hash time/round_trip; do base+=("$work/base/$b.c"); done
objects() { # objects OUT SOURCE..: compiles what does not change once
    local out=$1
    shift
    mkdir -p "$out"
    for s in "$@"; do cc "${flags[@]}" -c "$s" -o "$out/$(basename "$s" .c).o"; done
}
objects "$work/fixed" "${base[@]}" "$work"/chaos/sim/gossip/world*.c "$work"/tests/unit/gossip/support_*.c
for t in $tests; do objects "$work/test_$t" "$work/tests/unit/gossip/test_$t.c"; done
objects "$work/core" "$work"/gossip/*.c
cp -r "$work/core" "$work/sound"

# run: links the core's objects with each test; prints the first test that fails, which ends at its first failure.
run() {
    local t
    for t in $tests; do
        cc -o "$work/run" "$work/test_$t"/*.o "$work"/fixed/*.o "$work"/core/*.o "${libs[@]}"
        # The limit is of processor time: on a busy machine, a run that has noticed nothing may take long.
        { (ulimit -t 120 && CMOCKA_TEST_ABORT=1 GOSSIP_SEEDS=60 exec "$work/run"); } >"$work/log" 2>&1 || { echo "$t"; return; }
    done
}

failed=0
mutate() { # mutate NAME FILE OLD NEW
    local name=$1 file=$work/gossip/$2 caught text
    [ -z "$only" ] || [[ " $only " == *" $name "* ]] || return 0
    text=$(<"$file")
    if [[ $text != *"$3"* || $text == *"$3"*"$3"* ]]; then
        echo "$name: the line to change is not there exactly once" && failed=1 && return 0
    fi
    printf '%s\n' "${text/"$3"/"$4"}" >"$file"
    cc "${flags[@]}" -c "$file" -o "$work/core/$(basename "$2" .c).o"
    caught=$(run)
    echo "$name: ${caught:+caught by }${caught:-NOT CAUGHT}"
    tried=$((tried + 1))
    if [ -n "$caught" ]; then noticed=$((noticed + 1)); else failed=1; fi
    cp "$SHOAL_SOURCE/gossip/$2" "$file"
    cp "$work/sound/$(basename "$2" .c).o" "$work/core"
}

only=${*:-}
tried=0
noticed=0
caught=$(run)
[ -z "$caught" ] || { echo "without any mutation, $caught fails"; cat "$work/log"; exit 1; }

mutate unreachable-is-never-retried contact.c \
    '    probe_contact(g, s->subject, &r.addr);' '    (void)r;'
mutate contacts-are-not-retried contact.c \
    '        probe_contact(g, NULL, &c->addr);' '        if (c->interval < 4 * FIRST_INTERVAL) probe_contact(g, NULL, &c->addr);'
mutate suspension-is-not-noticed gossip.c \
    'now > mono_after(g->asked, STALL_MIN)' 'now > mono_after(g->asked, 3600 * NS_PER_S)'
mutate self-accusation-is-accepted record.c 'a.subject == a.accuser ||' ''
mutate accused-does-not-answer view.c '        view_refute(g);' '        (void)0;'
mutate epoch-is-ignored gossip.c \
    '    if (a.epoch != b.epoch)' '    if (a.epoch != b.epoch && a.counter == b.counter)'
mutate old-epoch-is-not-reported packet.c '        send_stale(g, m, addr);' ''
mutate lost-epoch-is-not-replaced view.c \
    '    view_publish_self(g, (struct gossip_incarnation){ .epoch = epoch + 1 }, &held.addr,' \
    '    if (g->left) view_publish_self(g, (struct gossip_incarnation){ .epoch = epoch + 1 }, &held.addr,'
mutate second-process-is-not-reported packet.c \
    '(by->boot_epoch == p->boot_epoch && by->salt != p->salt)' 'false'
mutate epoch-of-packets-is-not-reported packet.c \
    'MAX(record_of(m->record).incarnation.epoch, p->boot_epoch)' 'record_of(m->record).incarnation.epoch'
mutate epochs-can-be-exhausted view.c \
    '        stale->epoch - g->incarnation.epoch <= STALE_EPOCHS_MAX &&' ''
mutate candidate-without-metadata-wins candidate.c \
    '    if (whole != is_whole(c))' '    if (whole && !is_whole(c) && c->ref == 0)'
mutate signatures-are-not-checked blob.c \
    '    if (crypto_sign_verify_detached(signature, message.ptr, message.len, key) != 0)' '    if (message.len == 0)'
mutate replays-are-accepted packet.c '    if (!is_fresh(p, by))' '    if (!is_fresh(p, by) && p == NULL)'
mutate newest-records-first dissemination.c \
    '[item->transmits],
        &item->link);' '[0],
        &item->link); if (list_is_linked(&item->link)) { struct list *l = item->link.next; list_remove(&item->link); list_push_front(l, &item->link); }'
mutate packets-are-half-full dissemination.c \
    '    d->body = writer_of(seal_body(d->buf), g->cfg.packet_len_max - GOSSIP_SEAL_LEN);' \
    '    d->body = writer_of(seal_body(d->buf), g->cfg.packet_len_max / 2);'
mutate equal-incarnations-keep-the-first view.c \
    '    order = memcmp(a_bytes.ptr, b_bytes.ptr, MIN(a_bytes.len, b_bytes.len));' '    order = 0 * (int)(a_bytes.ptr - b_bytes.ptr);'
mutate first-accusers-are-kept suspicion.c \
    'return s->count < GOSSIP_ACCUSERS_MAX || accuser < s->by[highest_accuser(s)].accuser;' \
    'return s->count < GOSSIP_ACCUSERS_MAX;'
mutate failed-send-is-ignored probe.c \
    '            p->deadline = g->now; /* do not wait for the direct timeout */' '            (void)p;'
mutate sample-misses-one member.c '    for (size_t left = others; left > 0 && count < want; i++) {' \
    '    for (size_t left = others; left > 1 && count < want; i++) {'
mutate digest-is-not-compared digest.c '    start_comparing(g, from, addr);' '    (void)from; (void)addr;'
mutate missing-metadata-is-not-asked pull.c '    ask(g, &p);
}' '}'
mutate removed-node-stays view.c '    member_remove(&g->members, g->pool, m);' '    (void)0;'
mutate link-does-not-count suspicion.c '    return !probe_is_held(g, m) &&' '    return'
mutate unknown-sender-is-not-asked probe.c '    if (from == NULL && candidate_is_welcome(g, sender))' '    if (from != NULL && candidate_is_welcome(g, sender))'
mutate dropped-key-still-decrypts gossip.c '    sodium_memzero(g->sealer.keys, sizeof(g->sealer.keys));
    memcpy' '    if (count < g->sealer.key_count) return;
    memcpy'
mutate frame-length-is-not-checked exchange.c '    if (len <= FRAME_SEALED_MAX && len >= GOSSIP_SEAL_LEN)' '    if (len >= GOSSIP_SEAL_LEN)'
echo "$noticed of $tried mutations caught"
exit $failed
