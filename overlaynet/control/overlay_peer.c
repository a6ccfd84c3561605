/* Driver of the sessions: feeds the pure machine of each peer, and does what it says.
 *
 * Packets and hints come from the data-path threads through their rings; time from one timer that follows the
 * earliest deadline; randomness from the system. Where packets go is up to overlay_path.c. */
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "overlaynet/control/overlay_impl.h"

/* --- Blocks of session indexes --------------------------------------------------------------- */

static bool is_block_used(const struct overlay *o, uint32_t block)
{
    return (o->block_used[block / 32] >> (block % 32) & 1) != 0;
}

static void set_block_used(struct overlay *o, uint32_t block, bool used)
{
    if (used)
        o->block_used[block / 32] |= UINT32_C(1) << (block % 32);
    else
        o->block_used[block / 32] &= ~(UINT32_C(1) << (block % 32));
}

/* A free block from a random place on; PACKET_BLOCKS when there is none. */
static uint32_t choose_block(const struct overlay *o)
{
    uint32_t start = randombytes_uniform(PACKET_BLOCKS);

    for (uint32_t i = 0; i < PACKET_BLOCKS; i++) {
        uint32_t block = (start + i) % PACKET_BLOCKS;

        if (!is_block_used(o, block))
            return block;
    }
    return PACKET_BLOCKS;
}

static void draw_chance(const struct overlay *o, struct session_chance *chance)
{
    randombytes_buf(chance->ephemeral, sizeof(chance->ephemeral));
    chance->jitter = randombytes_random();
    chance->block = choose_block(o);
}

/* --- What data-path threads see --------------------------------------------------------------- */

static void free_rx(void *object)
{
    struct fabric_rx *rx = object;

    sodium_memzero(rx, sizeof(*rx) + rx->thread_count * sizeof(rx->threads[0]));
    free(rx);
}

static void free_tx(void *object)
{
    struct fabric_tx *tx = object;

    sodium_memzero(tx, sizeof(*tx) + tx->thread_count * sizeof(tx->threads[0]));
    free(tx);
}

static void publish_rx(struct overlay *o, uint16_t block, struct fabric_rx *rx)
{
    struct fabric_rx *old =
        atomic_exchange_explicit(&o->fabric.rx[block], rx, memory_order_acq_rel);

    reclaim_later(&o->fabric.reclaim, old, free_rx);
}

static void publish_tx(struct overlay *o, struct peer *p, struct fabric_tx *tx)
{
    struct fabric_tx *old = atomic_exchange_explicit(&p->fabric.tx, tx, memory_order_acq_rel);

    reclaim_later(&o->fabric.reclaim, old, free_tx);
}

/* --- Commands of the machine ----------------------------------------------------------------- */

static struct fabric_rx *new_rx(struct overlay *o, struct peer *p, const struct session_keys *k)
{
    struct fabric_rx *rx = calloc(1, sizeof(*rx) + k->remote_threads * sizeof(rx->threads[0]));

    if (rx == NULL)
        return NULL;
    rx->peer = &p->fabric;
    rx->number = p->key_number;
    rx->block = k->local_block;
    rx->is_ready = true;
    rx->suite = k->suite;
    rx->thread_count = k->remote_threads;
    session_thread_key(k->receive, k->suite, PACKET_THREAD_CONTROL, rx->control_key);
    for (unsigned i = 0; i < rx->thread_count; i++) {
        session_thread_key(k->receive, k->suite, i, rx->threads[i].key);
        rx->threads[i].serial = ++o->next_serial;
    }
    return rx;
}

static struct fabric_tx *new_tx(struct overlay *o, const struct session_keys *k)
{
    size_t len =
        sizeof(struct fabric_tx) + o->fabric.thread_count * sizeof(struct fabric_tx_thread);
    struct fabric_tx *tx = aligned_alloc(64, (len + 63) / 64 * 64);

    if (tx == NULL)
        return NULL;
    memset(tx, 0, len);
    tx->remote_block = k->remote_block;
    tx->suite = k->suite;
    tx->thread_count = o->fabric.thread_count;
    session_thread_key(k->send, k->suite, PACKET_THREAD_CONTROL, tx->control_key);
    for (unsigned i = 0; i < o->fabric.thread_count; i++) {
        session_thread_key(k->send, k->suite, i, tx->threads[i].key);
        tx->threads[i].serial = ++o->next_serial;
    }
    return tx;
}

/* Out of memory: the session is not installed; the peer repeats its handshake.
 */
static void install(struct overlay *o, struct peer *p, const struct session_keys *k)
{
    struct fabric_rx *rx = new_rx(o, p, k);
    struct fabric_tx *tx = new_tx(o, k);

    if (rx == NULL || tx == NULL) {
        free(rx);
        free(tx);
        return;
    }
    if (p->next_tx != NULL)
        free_tx(p->next_tx);
    p->next_tx = tx;
    p->next_tx_block = k->local_block;
    publish_rx(o, k->local_block, rx);
}

static void activate(struct overlay *o, struct peer *p, uint16_t block)
{
    if (p->next_tx == NULL || p->next_tx_block != block)
        return;
    overlay_path_follow(o, p);
    publish_tx(o, p, p->next_tx);
    p->next_tx = NULL;
    for (unsigned i = 0; i < o->fabric.thread_count; i++)
        datapath_wake(o->fabric.threads[i]);
}

static void retire_block(struct overlay *o, struct peer *p, uint16_t block)
{
    publish_rx(o, block, NULL);
    set_block_used(o, block, /*used=*/false);
    if (p->next_tx != NULL && p->next_tx_block == block) {
        free_tx(p->next_tx);
        p->next_tx = NULL;
    }
    for (unsigned i = 0; i < o->fabric.thread_count && o->fabric.threads[i] != NULL; i++)
        datapath_purge_keys(o->fabric.threads[i]);
}

static void peer_up(struct overlay *o, struct peer *p)
{
    o->peers_up++;
    overlay_emit(o, OVERLAY_PEER_UP, &p->fabric.node_id, 0, 0, "");
}

static void peer_down(struct overlay *o, struct peer *p)
{
    o->peers_up--;
    overlay_emit(o, OVERLAY_PEER_DOWN, &p->fabric.node_id, 0, 0, "");
}

/* Except sending its packet. */
static void run_commands(struct overlay *o, struct peer *p, struct session_output *out)
{
    const struct packet_control keepalive = { .kind = PACKET_KEEPALIVE };

    for (size_t i = 0; i < out->command_count; i++) {
        uint16_t block = out->commands[i].block;

        switch (out->commands[i].kind) {
        case SESSION_INSTALL:
            install(o, p, &out->keys);
            break;
        case SESSION_ACTIVATE:
            activate(o, p, block);
            break;
        case SESSION_RETIRE:
            retire_block(o, p, block);
            break;
        case SESSION_SILENCE:
            publish_tx(o, p, NULL);
            break;
        case SESSION_UP:
            peer_up(o, p);
            break;
        case SESSION_DOWN:
            peer_down(o, p);
            break;
        case SESSION_KEEPALIVE:
            overlay_send_control(o, p, &p->route, 0, &keepalive, slice_of(NULL, 0));
            break;
        }
    }
    sodium_memzero(&out->keys, sizeof(out->keys));
    overlay_path_follow(o, p);
}

/* The data-path threads must find the peer when the WELCOME to a HELLO of ours arrives. */
static void mark_pending(struct overlay *o, struct peer *p, uint16_t block)
{
    struct fabric_rx *rx = calloc(1, sizeof(*rx));

    if (rx == NULL)
        return; /* the WELCOME will be refused, the HELLO repeated */
    rx->peer = &p->fabric;
    rx->block = block;
    publish_rx(o, block, rx);
}

/* --- Time ------------------------------------------------------------------------------------ */

static void refill_hints(struct overlay *o);

static void on_timer(uv_timer_t *timer)
{
    overlay_run_timers(CONTAINER_OF(timer, struct overlay, timer));
}

static void arm_timer(struct overlay *o)
{
    mono_ns now = uv_hrtime(), at = heap_deadline(&o->timers);
    uint64_t ms;

    if (o->has_taken_hints)
        at = MIN(at, mono_after(o->hints_at, OVERLAY_HINTS_NS));
    if (o->silence_at != 0)
        at = MIN(at, o->silence_at);
    if (o->is_closing || at == MONO_NEVER) {
        (void)uv_timer_stop(&o->timer);
        return;
    }
    ms = at <= now ? 0 : (at - now + NS_PER_MS - 1) / NS_PER_MS;
    (void)uv_timer_start(&o->timer, on_timer, ms, 0); /* fails on a closing handle only */
}

void overlay_peer_retime(struct overlay *o, struct peer *p)
{
    mono_ns at = MONO_NEVER;

    if (p->fabric.is_stated)
        at = MIN(session_deadline(&p->fabric.session), overlay_path_deadline(p));
    if (at == MONO_NEVER)
        heap_remove(&o->timers, &p->timer);
    else
        heap_set(&o->timers, &p->timer, at);
    arm_timer(o);
}

/* Sessions between all nodes of a large cluster would cost the square of its size. */
static bool overlay_peer_is_wanted(const struct overlay *o, const struct peer *p, mono_ns now)
{
    if (now < p->used_until || atomic_load_explicit(&p->fabric.is_used, memory_order_relaxed))
        return true;
    /* Nothing is sent to a peer that is cut off, so only trying shows that it is back. */
    return p->shared > 0 && (!overlay_is_large(o) || p->is_cut);
}

static void mark_used(struct peer *p, mono_ns now)
{
    p->used_until = mono_after(now, OVERLAY_IDLE_NS);
    if (p->path != NULL)
        path_on_used(p->path, now);
}

/* In a large cluster the searches so far have asked no relay, and may have slowed down. */
static void take_own_frames(const struct overlay *o, struct peer *p, mono_ns now)
{
    bool is_new = now >= p->needed_until && overlay_is_large(o);

    if (!atomic_exchange_explicit(&p->fabric.has_own_frames, false, memory_order_relaxed))
        return;
    p->needed_until = mono_after(now, OVERLAY_IDLE_NS);
    if (is_new && p->path != NULL && p->route.kind == PATH_LINK)
        path_search_anew(p->path, now);
    else if (is_new && p->is_cut)
        session_retry(&p->fabric.session, now);
}

void overlay_run_timers(struct overlay *o)
{
    mono_ns now = uv_hrtime();
    struct heap_node *node;

    while ((node = heap_pop_due(&o->timers, now)) != NULL) {
        struct peer *p = CONTAINER_OF(node, struct peer, timer);
        struct session_chance chance;
        struct session_output out;

        if (atomic_exchange_explicit(&p->fabric.is_used, false, memory_order_relaxed))
            mark_used(p, now);
        take_own_frames(o, p, now);
        overlay_path_on_timer(o, p, now);
        session_set_wanted(&p->fabric.session, overlay_peer_is_wanted(o, p, now), now);
        draw_chance(o, &chance);
        session_on_timer(&p->fabric.session, &o->local, now, &chance, &out);
        if (out.block_used) {
            set_block_used(o, chance.block, /*used=*/true);
            mark_pending(o, p, (uint16_t)chance.block);
        }
        run_commands(o, p, &out);
        if (out.packet_len > 0)
            overlay_path_send_hello(o, p, slice_of(out.packet, out.packet_len));
        overlay_peer_retime(o, p);
    }
    overlay_silence_check(o, now);
    refill_hints(o);
    reclaim_poll(&o->fabric.reclaim);
    arm_timer(o);
}

void overlay_peer_want(struct overlay *o, struct peer *p)
{
    if (!p->fabric.is_stated)
        return;
    session_set_wanted(&p->fabric.session, overlay_peer_is_wanted(o, p, uv_hrtime()), uv_hrtime());
    overlay_path_follow(o, p);
    overlay_peer_retime(o, p);
}

void overlay_peer_drop_sessions(struct overlay *o, struct peer *p)
{
    struct session *s = &p->fabric.session;

    if (!p->fabric.is_stated)
        return;
    if (s->current.is_set)
        retire_block(o, p, s->current.block);
    if (s->previous.is_set)
        retire_block(o, p, s->previous.block);
    if (s->unproven.is_set)
        retire_block(o, p, s->unproven.block);
    if (s->is_pending)
        retire_block(o, p, s->pending_block);
    publish_tx(o, p, NULL);
    if (s->is_up)
        peer_down(o, p);
    session_deinit(s);
    s->handshake_at = MONO_NEVER;
    overlay_path_follow(o, p); /* it is neither up nor wanted */
    p->route = (struct path_route){ 0 };
    heap_remove(&o->timers, &p->timer);
}

/* --- Notes of the data-path threads ----------------------------------------------------------- */

/* A note may be about a peer that was removed since: its address is only a key. */
static struct peer *known_peer(const struct overlay *o, const struct fabric_peer *fabric)
{
    struct peer *p = map_get_u64(&o->peer_marks, (uint64_t)(uintptr_t)fabric);

    return p != NULL && p->fabric.is_stated ? p : NULL;
}

/* Only a peer's first data-path thread sends from its data port, so the address alone is enough. The port tells
 * apart peers behind one address. */
static struct peer *peer_at(const struct overlay *o, const struct ip_endpoint *addr)
{
    struct map_iter it = { 0 };
    struct peer *found = NULL;

    while (map_next(&o->peers, &it)) {
        struct peer *p = it.value;
        const struct session *s = &p->fabric.session;

        for (size_t i = 0; p->fabric.is_stated && i <= s->addr_count; i++) {
            const struct ip_endpoint *known =
                i < s->addr_count ? &s->addrs[i] : &p->route.address.at;

            if (!ip_equal(&known->addr, &addr->addr))
                continue;
            if (known->port == addr->port)
                return p;
            found = p;
        }
    }
    return found;
}

static void on_handshake(struct overlay *o, struct datapath_thread *l, struct peer *p,
                         const struct fabric_note *note)
{
    struct session_chance chance;
    struct session_output out;
    int rc;

    draw_chance(o, &chance);
    rc = session_on_handshake(&p->fabric.session, &o->local, slice_of(note->bytes, note->len),
                              uv_hrtime(), &chance, &out);
    if (rc == ERR_STALE)
        fabric_count(&l->common->drop_handshake_replay, 1);
    else if (rc < 0 && rc != ERR_IN_USE)
        fabric_count(&l->common->drop_handshake_failed, 1);
    if (rc < 0)
        return;
    if (out.block_used)
        set_block_used(o, chance.block, /*used=*/true);
    atomic_store_explicit(&p->fabric.stamp_seen, p->fabric.session.stamp_seen,
                          memory_order_relaxed);
    overlay_path_on_handshake(p, note);
    run_commands(o, p, &out);
    if (out.packet_len > 0)
        overlay_send_packet(o, p, &note->from, slice_of(out.packet, out.packet_len));
}

static void on_heard(struct overlay *o, struct peer *p, const struct fabric_note *note)
{
    struct session_output out;

    if (p->path == NULL && note->kind == FABRIC_CONTROL && note->control.kind == PACKET_KEEPALIVE)
        p->route = note->from; /* it is back, perhaps on another route */
    session_on_heard(&p->fabric.session, note->block, uv_hrtime(), &out);
    run_commands(o, p, &out);
    if (note->kind == FABRIC_CONTROL)
        overlay_path_on_control(o, p, note);
}

static void on_note(struct overlay *o, struct datapath_thread *l, const struct fabric_note *note)
{
    struct peer *p =
        note->kind == FABRIC_POKE ? peer_at(o, &note->from.address.at) : known_peer(o, note->peer);

    o->has_taken_hints = o->has_taken_hints || note->kind == FABRIC_POKE;
    if (note->kind == FABRIC_SYN)
        overlay_silence_watch(o, uv_hrtime());
    if (p == NULL)
        return;
    switch (note->kind) {
    case FABRIC_HANDSHAKE:
        on_handshake(o, l, p, note);
        break;
    case FABRIC_CONTROL:
    case FABRIC_HEARD:
        on_heard(o, p, note);
        break;
    case FABRIC_SPENT:
        session_on_spent(&p->fabric.session, uv_hrtime());
        break;
    case FABRIC_POKE:
        if (p->shared > 0)
            p->used_until = mono_after(uv_hrtime(), OVERLAY_IDLE_NS); /* by the peer */
        session_on_poke(&p->fabric.session, uv_hrtime());
        break;
    case FABRIC_USED:
        mark_used(p, uv_hrtime());
        take_own_frames(o, p, uv_hrtime());
        break;
    case FABRIC_SYN:
        break;
    }
    overlay_peer_want(o, p);
}

/* Hints of unknown peers are accepted at a limited rate. */
static void refill_hints(struct overlay *o)
{
    mono_ns now = uv_hrtime();

    if (now < mono_after(o->hints_at, OVERLAY_HINTS_NS))
        return;
    o->hints_at = now;
    o->has_taken_hints = false;
    for (unsigned i = 0; i < o->fabric.thread_count; i++)
        atomic_store_explicit(&o->fabric.threads[i]->poke_credit, OVERLAY_HINTS,
                              memory_order_relaxed);
}

void overlay_take_notes(struct overlay *o)
{
    struct fabric_note note;

    for (unsigned i = 0; i < o->fabric.thread_count; i++) {
        while (datapath_take_note(o->fabric.threads[i], &note))
            on_note(o, o->fabric.threads[i], &note);
        overlay_take_parcels(o, o->fabric.threads[i]);
    }
    refill_hints(o);
    reclaim_poll(&o->fabric.reclaim);
    arm_timer(o);
}
