/* Takes the writes and flushes of a mirrored volume, and brings its mirror up to date.
 *
 *     alone -> greeted -> catching up -> caught up      the end of the connection leads to "alone"
 *
 * To catch up, the copies compare the extents that either has marked, and the holder sends the blocks that
 * differ. New writes travel in the same stream, so both hash the same moment.
 *
 * Invariants:
 *   - A flush succeeds only when each copy that may be in the in-sync set has all earlier writes on disk.
 *     The holder waits for the mirror before it wishes to add it, and until it has seen a later version
 *     without it.
 *   - An extent's mark is on disk before a write to it is applied or sent. It is cleared only after both
 *     copies have flushed, on a connection that has caught up.
 *   - Time only decides when to wish for something. */
#include <errno.h>
#include <string.h>

#include "node/worker/mirror/protocol/impl.h"

/* How long one disk may keep a flush waiting that the other has done. */
#define MIRROR_LAG_NS (5 * NS_PER_S)
#define HOLDER_LAG_NS (8 * NS_PER_S)

#define SWEEP_NS         (30 * NS_PER_S)  /* a mark stays for one or two of these */
#define COMPARE_PAUSE_NS (40 * NS_PER_MS) /* between two extents, unless the mirror is behind */

static bool has_bit(const uint8_t *bits, uint64_t i)
{
    return (bits[i / 8] >> (i % 8) & 1) != 0;
}

static void set_bit(uint8_t *bits, uint64_t i)
{
    bits[i / 8] |= (uint8_t)(1u << (i % 8));
}

static bool is_connected(const struct replica *r)
{
    return r->session.stage >= STAGE_CATCHING_UP;
}

/* --- Flushes */

static uint64_t ask_flush(struct replica *r)
{
    r->has_written = false;
    r->asked++;
    if (is_connected(r))
        replica_send(r, (struct message){ .kind = MESSAGE_FLUSH,
                                          .at = r->asked,
                                          .value = r->session.stage == STAGE_CAUGHT_UP });
    return r->asked;
}

/* What it has received as the mirror is not marked here, and may not be on disk yet. */
void holder_begin(struct replica *r)
{
    r->is_serving = true;
    r->first_flush = ask_flush(r);
}

uint64_t replica_flush(struct replica *r)
{
    return r->has_written ? ask_flush(r) : r->asked;
}

uint64_t replica_flushed(const struct replica *r)
{
    return r->flushed;
}

static bool is_mirror_whole(const struct replica *r)
{
    return r->session.stage == STAGE_CAUGHT_UP && r->session.answered >= r->session.first_whole;
}

static bool may_be_in_set(const struct replica *r)
{
    return r->cfg.state.set.is_in_sync || r->offered_in == r->cfg.state.set.version;
}

static void acknowledge(struct replica *r)
{
    if (is_mirror_whole(r)) {
        r->offered_in = r->cfg.state.set.version;
        r->whole_at = r->session.heard_at;
        r->flushed = MAX(r->flushed, r->session.common);
    } else if (!may_be_in_set(r) && r->session.stage != STAGE_CAUGHT_UP &&
               !r->cfg.state.set.needs_both) {
        r->flushed = r->synced;
    }
}

enum mirror_wish holder_wish(const struct replica *r)
{
    if (!may_be_in_set(r))
        return WISH_NONE;
    if (!is_mirror_whole(r))
        return r->now - r->whole_at >= SILENCE_NS ? WISH_DROP : WISH_NONE;
    if (!r->cfg.state.set.is_in_sync)
        return WISH_ADD;
    return r->now - r->session.even_at >= HOLDER_LAG_NS ? WISH_RESIGN : WISH_NONE;
}

static void watch_disks(struct replica *r)
{
    struct session *s = &r->session;
    uint64_t common = MIN(r->synced, s->answered);

    if (common != s->common || r->synced == s->answered || s->even_at == 0)
        s->even_at = r->now;
    s->common = common;
    if (s->answered < r->synced && r->now - s->even_at >= MIRROR_LAG_NS) {
        r->whole_at = MIN(r->whole_at, s->even_at);
        replica_disconnect(r);
    }
}

/* --- Reads and writes */

bool replica_can_write(const struct replica *r)
{
    return r->paced_len < r->cfg.sync_every &&
           (!is_connected(r) || r->cfg.io->can_send(r->cfg.ctx));
}

/* Writers wait for the disks, so that no sync takes long enough to look like a disk that hangs. */
static void pace(struct replica *r)
{
    if (r->paced_len < r->cfg.sync_every ||
        (is_connected(r) ? r->session.common : r->synced) < r->pace_flush)
        return;
    r->paced_len = 0;
    r->pace_flush = ask_flush(r);
}

int replica_read(struct replica *r, uint64_t offset, uint8_t *out, size_t len)
{
    return r->is_serving && replica_covers(r, offset, len) &&
                   replica_check(r, r->cfg.io->read(r->cfg.ctx, offset, out, len))
               ? 0
               : -EIO;
}

static bool mark(struct replica *r, uint64_t first, uint64_t last)
{
    bool is_marked = true;

    for (uint64_t i = first; i <= last; i++) {
        is_marked = is_marked && has_bit(r->cfg.marks, i);
        set_bit(r->cfg.marks, i);
        set_bit(r->recent, i);
    }
    return is_marked || replica_save_marks(r, first / 8, last / 8 - first / 8 + 1);
}

static void send_write(struct replica *r, uint64_t offset, struct slice data)
{
    r->paced_len += data.len;
    for (size_t at = 0; is_connected(r) && at < data.len; at += REPLICA_DATA_LEN_MAX)
        replica_send(
            r, (struct message){
                   .kind = MESSAGE_WRITE,
                   .at = offset + at,
                   .data = slice_of(data.ptr + at, MIN(data.len - at, REPLICA_DATA_LEN_MAX)) });
}

int replica_write(struct replica *r, uint64_t offset, struct slice data)
{
    if (!r->is_serving || !replica_covers(r, offset, data.len) ||
        !mark(r, offset / extent_len(r), (offset + data.len - 1) / extent_len(r)) ||
        !replica_check(r, r->cfg.io->write(r->cfg.ctx, offset, data)))
        return -EIO;
    r->has_written = true;
    send_write(r, offset, data);
    return 0;
}

/* Clears the marks of extents that were not written since the last sweep. */
static void sweep(struct replica *r)
{
    struct session *s = &r->session;

    if (r->now < s->sweep_at || s->common < s->sweep_flush)
        return;
    if (s->sweep_flush != 0 && memcmp(r->cfg.marks, r->recent, marks_used(r)) != 0) {
        memcpy(r->cfg.marks, r->recent, marks_used(r));
        if (!replica_save_marks(r, 0, marks_used(r)))
            return;
    }
    memset(r->recent, 0, marks_used(r));
    s->sweep_flush = replica_flush(r);
    s->sweep_at = r->now + SWEEP_NS;
}

/* --- Comparing */

static void begin_comparing(struct replica *r)
{
    r->session.extent = r->session.mended = 0;
    for (uint64_t i = 0; i < extent_count(r); i++)
        r->session.remaining += has_bit(r->to_compare, i);
}

static void end_extent_if_equal(struct session *s)
{
    if (s->differing == 0) {
        s->extent++;
        s->remaining--;
    }
}

static void send_differing_block(struct replica *r)
{
    struct session *s = &r->session;
    uint64_t offset =
        s->extent * extent_len(r) + (uint64_t)__builtin_ctzll(s->differing) * r->cfg.block_len;

    if (replica_read(r, offset, r->block, r->cfg.block_len) < 0)
        return;
    send_write(r, offset, slice_of(r->block, r->cfg.block_len));
    s->mended += r->cfg.block_len;
    s->differing &= s->differing - 1;
    end_extent_if_equal(s);
}

static void send_hashes(struct replica *r)
{
    uint8_t hashes[EXTENT_BLOCKS_MAX * BLOCK_HASH_LEN];
    struct session *s = &r->session;

    while (!has_bit(r->to_compare, s->extent))
        s->extent++;
    if (!replica_hash_extent(r, s->extent, hashes))
        return;
    replica_send(
        r, (struct message){ .kind = MESSAGE_COMPARE,
                             .at = s->extent,
                             .data = slice_of(hashes, r->cfg.extent_blocks * BLOCK_HASH_LEN) });
    s->awaits_differ = true;
    if (s->comparison != 0) /* steps may be a tick apart, and then several extents are due */
        s->compare_at =
            MAX(s->compare_at + REPLICA_TICK_NS, r->now) - REPLICA_TICK_NS + COMPARE_PAUSE_NS;
}

static void compare(struct replica *r)
{
    struct session *s = &r->session;

    while (s->differing != 0 && replica_can_write(r))
        send_differing_block(r);
    if (s->remaining > 0) {
        if (s->differing == 0 && !s->awaits_differ && r->now >= s->compare_at)
            send_hashes(r);
    } else if (s->stage == STAGE_CATCHING_UP && r->synced >= r->first_flush) {
        s->stage = STAGE_CAUGHT_UP;
        s->first_whole = ask_flush(r);
    } else if (s->comparison != 0) {
        r->comparison_done = s->comparison;
        r->mended = s->mended;
        s->comparison = 0;
        (void)ask_flush(r);
    } else if (is_mirror_whole(r) && r->comparison_due != 0 &&
               r->comparison_due != r->comparison_done) {
        s->comparison = r->comparison_due;
        memset(r->to_compare, 0xff, marks_used(r));
        begin_comparing(r);
    }
}

/* --- Events */

static bool receive_greeting(struct replica *r, const struct message *m)
{
    if (m->kind == MESSAGE_REFUSED && m->at > r->cfg.state.set.epoch)
        replica_stop_serving(r);
    if (m->kind == MESSAGE_MARKS && m->at < marks_used(r) && m->data.len <= marks_used(r) - m->at) {
        memcpy(r->to_compare + m->at, m->data.ptr, m->data.len);
        return true;
    }
    if (m->kind != MESSAGE_READY)
        return false;
    for (size_t i = 0; i < marks_used(r); i++)
        r->to_compare[i] |= r->cfg.marks[i];
    r->session.stage = STAGE_CATCHING_UP;
    r->session.answered = r->asked; /* it was not asked for these */
    begin_comparing(r);
    return true;
}

bool holder_receive(struct replica *r, const struct message *m)
{
    struct session *s = &r->session;

    if (s->stage == STAGE_GREETED)
        return receive_greeting(r, m);
    if (m->kind == MESSAGE_FLUSHED && m->at > s->answered && m->at <= r->asked) {
        s->answered = m->at;
        return true;
    }
    if (m->kind != MESSAGE_DIFFER || !s->awaits_differ || m->at != s->extent ||
        m->value >> (r->cfg.extent_blocks - 1) > 1)
        return false;
    s->awaits_differ = false;
    s->differing = m->value;
    end_extent_if_equal(s);
    return true;
}

void holder_step(struct replica *r)
{
    if (is_connected(r))
        watch_disks(r);
    acknowledge(r);
    pace(r);
    if (is_connected(r))
        compare(r);
    if (is_mirror_whole(r))
        sweep(r);
    pace(r); /* comparing may have used up the allowance */
    if (r->is_serving && !r->is_syncing && r->synced < r->asked) {
        r->is_syncing = true;
        r->syncing = r->asked;
        r->cfg.io->begin_sync(r->cfg.ctx);
    }
}
