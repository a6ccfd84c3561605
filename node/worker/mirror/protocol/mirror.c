/* Implements the mirror of a mirrored volume: applies the holder's messages to the image in the
 * order of their arrival, and confirms flushes. replica.c defines the terms.
 *
 * Invariants:
 *   - The mirror sends FLUSHED only after a sync that began after the FLUSH had arrived. A sync
 *     that was already running might miss the writes just before the FLUSH.
 *   - The image counts as partial from the start of a connection until all the data that it lacked
 *     is on disk. Catching up copies blocks by position, not in the order in which they were
 *     written, so a partial image may not be a consistent file system, unless the mirror is still
 *     in the in-sync set.
 *   - The mirror may have marks from a time when it was the holder. It clears them only when the
 *     image stops being partial, so an interrupted catch-up compares those extents again. */
#include <string.h>

#include "node/worker/mirror/protocol/impl.h"

static bool compare(struct replica *r, const struct message *m)
{
    struct message answer = { .kind = MESSAGE_DIFFER, .at = m->at };
    uint8_t own[EXTENT_BLOCKS_MAX * BLOCK_HASH_LEN];

    if (m->at >= extent_count(r) || m->data.len != r->cfg.extent_blocks * BLOCK_HASH_LEN ||
        !replica_hash_extent(r, m->at, own))
        return false;
    for (size_t i = 0; i < r->cfg.extent_blocks; i++)
        if (memcmp(own + i * BLOCK_HASH_LEN, m->data.ptr + i * BLOCK_HASH_LEN, BLOCK_HASH_LEN) != 0)
            answer.value |= UINT64_C(1) << i;
    replica_send(r, answer);
    return true;
}

bool mirror_receive(struct replica *r, const struct message *m)
{
    /* The holder must wait for READY. The image is not yet recorded as partial, and must not
     * change. */
    if (r->session.stage == STAGE_GREETED)
        return false;
    switch (m->kind) {
    case MESSAGE_WRITE:
        return replica_covers(r, m->at, m->data.len) &&
               replica_check(r, r->cfg.io->write(r->cfg.ctx, m->at, m->data));
    case MESSAGE_FLUSH:
        /* A newer flush covers the older ones, so only the newest is kept. */
        r->session.asked = (struct message){ .kind = m->kind, .at = m->at, .value = m->value };
        return true;
    case MESSAGE_COMPARE:
        return compare(r, m);
    default:
        return false;
    }
}

static bool set_partial(struct replica *r, bool is_partial)
{
    return replica_save_state(r, (struct replica_state){ r->cfg.state.set, is_partial });
}

static void send_marks(struct replica *r)
{
    for (size_t at = 0; at < marks_used(r); at += REPLICA_DATA_LEN_MAX)
        replica_send(
            r, (struct message){ .kind = MESSAGE_MARKS,
                                 .at = at,
                                 .data = slice_of(r->cfg.marks + at,
                                                  MIN(marks_used(r) - at, REPLICA_DATA_LEN_MAX)) });
    replica_send(r, (struct message){ .kind = MESSAGE_READY });
    r->session.stage = STAGE_CATCHING_UP;
}

/* Confirms the flush whose sync has just finished. */
static void answer_flush(struct replica *r)
{
    struct session *s = &r->session;

    /* The holder had sent all differences before this flush, so the image is now complete. */
    if (s->syncing.value != 0 && s->stage != STAGE_CAUGHT_UP) {
        memset(r->cfg.marks, 0, marks_used(r));
        if (!replica_save_marks(r, 0, marks_used(r)) || !set_partial(r, false))
            return;
        s->stage = STAGE_CAUGHT_UP;
    }
    replica_send(r, (struct message){ .kind = MESSAGE_FLUSHED, .at = s->syncing.at });
    s->syncing.kind = 0;
}

void mirror_step(struct replica *r)
{
    struct session *s = &r->session;

    if (s->stage == STAGE_GREETED && set_partial(r, true))
        send_marks(r);
    if (r->is_syncing)
        return;
    if (s->syncing.kind != 0)
        answer_flush(r);
    if (s->asked.kind != 0) {
        s->syncing = s->asked;
        s->asked.kind = 0;
        r->is_syncing = true;
        r->cfg.io->begin_sync(r->cfg.ctx);
    }
}
