/* Implements the mirror of a mirrored volume: applies the holder's messages to the image in the
 * order of their arrival, and confirms flushes. replica.c defines the terms.
 *
 * Invariants:
 *   - The mirror sends FLUSHED only after a sync that began after the FLUSH had arrived. A sync
 *     that was already running might miss the writes just before the FLUSH.
 *   - The image counts as partial from the first write of a catch-up until all the data that it lacked
 *     is on disk. Catching up copies blocks by position, not in the order in which they were
 *     written, so a partial image may not be a consistent file system, unless the mirror is still
 *     in the in-sync list.
 *   - The mirror may have marks from a time when it was the holder. It clears them only when the
 *     image stops being partial, so an interrupted catch-up compares those extents again.
 *   - The mirror records that it is behind before it lets the holder continue alone. */
#include <string.h>

#include "base/byte_order.h"
#include "base/invariant.h"
#include "base/previous/mirror_protocols.h"
#include "mirror/protocol/impl.h"

/* Keeping a block waits for the disk, and a mirror that was away has many blocks that are merely older. */
#define UNPROVEN_KEPT_MAX 64

/* --- The holder's questions */

/* Saves the mirror's version of some blocks before the holder's version overwrites them. `blocks`
 * is a bit mask of the blocks that differ between the two copies, yet pass their checksums on both.
 * Either version of such a block may be the correct one. */
static void keep_undecided(struct replica *r, const struct buffer *load, uint64_t blocks)
{
    for (; blocks != 0; blocks &= blocks - 1) {
        const uint64_t offset = load->offset + (uint64_t)__builtin_ctzll(blocks) * block_len(r);

        (void)checksums_read(r, load, offset, r->block, block_len(r));
        r->cfg.io->keep(r->cfg.ctx, offset, slice_of(r->block, block_len(r)));
    }
}

/* Keeps blocks that the holder replaces after its crash, because its own may be damaged. */
static void keep_unproven(struct replica *r, const struct buffer *load, uint64_t blocks)
{
    for (; blocks != 0 && r->session.unproven_kept < UNPROVEN_KEPT_MAX; blocks &= blocks - 1) {
        keep_undecided(r, load, UINT64_C(1) << __builtin_ctzll(blocks));
        r->session.unproven_kept++;
    }
}

/* Compares an extent (a fixed-size range of the disk image) with the holder's block hashes in `m`,
 * and tells the holder which blocks differ. `load` has the extent's content, or is NULL if the
 * extent is all zeros. */
static void answer_compare(struct replica *r, const struct message *m, const struct buffer *load)
{
    struct message answer = { .kind = MESSAGE_DIFFER, .at = m->at };
    uint8_t own[EXTENT_BLOCKS_MAX * BLOCK_HASH_LEN] = { 0 }, undecided[sizeof(uint64_t)];
    const uint64_t damaged = load == NULL ? 0 : compare_hash_extent(r, &r->session, load, own);

    for (size_t i = 0; i < r->cfg.extent_blocks; i++)
        if (memcmp(own + i * BLOCK_HASH_LEN, m->data.ptr + i * BLOCK_HASH_LEN, BLOCK_HASH_LEN) != 0)
            answer.value |= UINT64_C(1) << i;
    if (r->session.stage == STAGE_CAUGHT_UP && load != NULL)
        keep_undecided(r, load, answer.value & ~damaged);
    else if (m->value == 1 && load != NULL)
        keep_unproven(r, load, answer.value & ~damaged);
    if (!previous_mirror_lacks_checksums(r->session.protocol)) {
        (void)be_put(undecided, answer.value & ~damaged, sizeof(undecided));
        answer.data = slice_of(undecided, sizeof(undecided));
    }
    replica_send(r, answer);
}

/* Once the mirror has caught up, the question belongs to a full comparison. */
static void answer_blank(struct replica *r, const struct entry *e)
{
    const struct message *m = &e->message;
    const uint64_t most = r->session.stage == STAGE_CAUGHT_UP
                              ? e->unwritten_len / extent_len(r)
                              : thin_longest_run(r, m->at, m->value);

    replica_send(r, (struct message){ .kind = MESSAGE_BLANK,
                                      .at = m->at,
                                      .value = checksums_blank_run(r, m->at, most) });
}

static void answer_fetch(struct replica *r, const struct buffer *load)
{
    struct message answer = { MESSAGE_BLOCK, load->offset,
                              .data = slice_of(r->block, block_len(r)) };

    answer.value = checksums_read(r, load, load->offset, r->block, block_len(r));
    replica_send(r, answer);
}

/* --- The holder's changes */

static bool apply_write(struct replica *r, struct entry *e)
{
    struct replica_state next = r->cfg.state;

    if (r->session.stage == STAGE_CATCHING_UP && !next.is_partial) {
        next.is_partial = true;
        if (!replica_save_state(r, &next))
            return false;
    }
    DCHECK(IMPLIES(r->session.stage == STAGE_CATCHING_UP, r->cfg.state.is_partial));
    r->session.write_count++;
    return checksums_write(r, e);
}

static bool record_being_behind(struct replica *r)
{
    struct replica_state next = r->cfg.state;

    next.is_behind = true;
    return generation_save(r, next);
}

/* --- The backlog */

static bool is_valid(const struct replica *r, const struct message *m)
{
    switch (m->kind) {
    case MESSAGE_WRITE:
        return replica_covers(r, m->at, m->data.len);
    case MESSAGE_ZEROS:
        return !previous_mirror_lacks_holes(r->session.protocol) &&
               m->value <= r->cfg.write_len_max && replica_covers(r, m->at, (size_t)m->value);
    case MESSAGE_COMPARE:
        return m->at < extent_count(r) && m->data.len == r->cfg.extent_blocks * BLOCK_HASH_LEN;
    case MESSAGE_BLANK:
        return m->at < extent_count(r) && m->value <= extent_count(r) - m->at &&
               (m->value <= BLANK_RUN_MAX || !previous_mirror_lacks_holes(r->session.protocol));
    case MESSAGE_FETCH:
        return m->at % block_len(r) == 0 && replica_covers(r, m->at, block_len(r));
    case MESSAGE_POINT:
    case MESSAGE_REDATE:
        return points_message_is_valid(m);
    default:
        return m->kind == MESSAGE_FLUSH || m->kind == MESSAGE_CHECK;
    }
}

bool mirror_receive(struct replica *r, const struct message *m)
{
    /* The holder must not send anything before the mirror has sent MESSAGE_READY. */
    if (r->session.stage == STAGE_GREETED)
        return false;
    if (r->session.stage == STAGE_LEFT)
        return true;
    if (m->kind != MESSAGE_BEHIND)
        return is_valid(r, m) && backlog_append(r, m);
    r->generations.least = m->at;
    return record_being_behind(r);
}

/* Reads an extent for comparison with the holder's copy. While catching up, the mirror trusts its
 * stored checksums, and skips the read if they show only zeros there. Once the mirror has caught
 * up, the purpose of a comparison is to find damage on the disk, so the read is never skipped. */
static enum readiness prepare_compare(struct replica *r, struct entry *e)
{
    const uint64_t offset = e->message.at * extent_len(r);
    const enum readiness is = entry_load_checksums(r, e, offset, extent_len(r));

    if (is != READY || (e->load == NULL && r->session.stage != STAGE_CAUGHT_UP &&
                        checksums_are_blank(r, offset, extent_len(r))))
        return is;
    return entry_load(r, e, offset, extent_len(r));
}

static enum readiness prepare_blank(struct replica *r, struct entry *e)
{
    const uint64_t offset = e->message.at * extent_len(r);
    size_t len = thin_longest_run(r, e->message.at, e->message.value) * extent_len(r);

    if (e->has_checksums || r->session.stage != STAGE_CAUGHT_UP)
        return entry_load_checksums(r, e, offset, len);
    if (!load_unwritten(r, POOL_BACKLOG, &e->load, offset, &len))
        return e->load == NULL ? LACKS_MEMORY : NOT_YET_KNOWN;
    e->unwritten_len = len;
    e->has_checksums = true;
    return READY;
}

/* Starts the disk reads that are needed to handle the message in `e`, and returns whether those
 * reads are done. Write messages are prepared elsewhere. */
enum readiness mirror_prepare(struct replica *r, struct entry *e)
{
    const struct message *m = &e->message;

    if (m->kind == MESSAGE_COMPARE)
        return prepare_compare(r, e);
    if (m->kind == MESSAGE_BLANK && m->value > 0)
        return prepare_blank(r, e);
    return m->kind == MESSAGE_FETCH ? entry_load(r, e, m->at, block_len(r)) : READY;
}

/* Carries out a message from the holder. Returns false once the disk has failed. */
bool mirror_apply(struct replica *r, struct entry *e)
{
    const struct message *m = &e->message;

    switch (m->kind) {
    case MESSAGE_WRITE:
        return apply_write(r, e);
    case MESSAGE_FLUSH:
        r->used_at = r->now;
        /* A newer flush covers the older ones, so only the newest is kept. */
        r->session.requested = (struct message){ .kind = m->kind, .at = m->at, .value = m->value };
        return true;
    case MESSAGE_COMPARE:
        answer_compare(r, m, e->load);
        return true;
    case MESSAGE_BLANK:
        answer_blank(r, e);
        return true;
    case MESSAGE_FETCH:
        answer_fetch(r, e->load);
        return true;
    case MESSAGE_CHECK:
        past_begin_check(r);
        return true;
    default:
        return points_receive(r, m);
    }
}

/* --- Steps */

/* Tells the holder which extents to compare:
 *   - BITMAP_MARKS has the extents in which the two copies may differ.
 *   - BITMAP_DIRTY has the extents written in about the last minute.
 *
 * BITMAP_DIRTY matters if the holder's disk was reverted to a very recent snapshot, unnoticed by
 * Shoal. The holder has then lost its latest writes, and only the mirror knows their locations. */
static void send_marks(struct replica *r)
{
    const uint8_t *marks = r->cfg.bitmaps[BITMAP_MARKS], *dirty = r->cfg.bitmaps[BITMAP_DIRTY];

    for (size_t i = 0; i < bitmap_used(r); i++)
        r->to_compare[i] = marks[i] | dirty[i];
    for (size_t at = 0; at < bitmap_used(r); at += REPLICA_DATA_LEN_MAX)
        replica_send(
            r, (struct message){ .kind = MESSAGE_MARKS,
                                 .at = at,
                                 .data = slice_of(r->to_compare + at, MIN(bitmap_used(r) - at,
                                                                          REPLICA_DATA_LEN_MAX)) });
    points_send_current(r, &r->session);
    replica_send(r, (struct message){ .kind = MESSAGE_READY,
                                      .at = r->cfg.state.shared_generation,
                                      .value = r->generations.heard,
                                      .data = parting_name(r) });
    r->session.stage = STAGE_CATCHING_UP;
}

/* Records that the mirror has caught up with the holder. Returns false once the disk has failed. */
static bool become_whole(struct replica *r)
{
    struct replica_state next = r->cfg.state;

    memset(r->cfg.bitmaps[BITMAP_MARKS], 0, bitmap_used(r));
    if (!replica_check(r, bits_save_now(r, BITMAP_MARKS)))
        return false;
    r->session.stage = STAGE_CAUGHT_UP;
    r->generations.is_trusted = true;
    thin_forget_lack(r);
    past_send_deploys(r, &r->session);
    next.is_partial = next.is_behind = next.went_back = false;
    return generation_save(r, next);
}

/* Confirms the flush whose sync has just finished. */
static void answer_flush(struct replica *r)
{
    struct session *s = &r->session;
    const bool has_all = s->syncing.value != 0;

    DCHECK(!r->is_syncing);
    if (has_all && s->stage != STAGE_CAUGHT_UP && !become_whole(r))
        return;
    replica_send(r, (struct message){ .kind = MESSAGE_FLUSHED, .at = s->syncing.at });
    s->syncing.kind = 0;
}

/* Tells the holder to continue alone, because this mirror is shutting down or lacks space. The mirror will miss
 * writes, so it first records on disk that it is behind. That keeps it from taking over as the
 * holder until it has caught up. The managers are not asked, because they may be shutting down
 * too. */
static void leave(struct replica *r)
{
    if (!record_being_behind(r))
        return;
    DCHECK(r->cfg.state.is_behind);
    replica_send(r, (struct message){ .kind = MESSAGE_LEAVE });
    r->session.stage = STAGE_LEFT;
    backlog_clear(r);
}

void mirror_step(struct replica *r)
{
    struct session *s = &r->session;

    if (s->stage == STAGE_GREETED)
        send_marks(r);
    backlog_step(r);
    /* Protocol version 1 has no MESSAGE_LEAVE. If the holder speaks that version, a mirror that is
     * shutting down keeps working until its process is stopped. */
    if ((r->is_departing || thin_keeps_mirror_away(r)) &&
        !previous_mirror_lacks_leaving(s->protocol) && s->stage != STAGE_LEFT)
        leave(r);
    if (r->is_syncing || s->stage == STAGE_LEFT)
        return;
    if (s->syncing.kind != 0)
        answer_flush(r);
    if (s->requested.kind != 0) {
        s->syncing = s->requested;
        s->requested.kind = 0;
        replica_begin_sync(r);
    }
}
