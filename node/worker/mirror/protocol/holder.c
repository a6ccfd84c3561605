/* Implements the holder of a mirrored volume: applies writes, decides when a flush has succeeded,
 * and brings the mirror up to date. replica.c defines the terms.
 *
 *     alone -> greeted -> catching up -> caught up      a closed connection leads back to "alone"
 *
 * To catch up, the replicas compare the extents that either has marked, and the holder sends the
 * blocks that differ. New writes travel in the same ordered stream as the hashes, so both replicas
 * hash an extent after the same writes.
 *
 * Flushes are numbered, and a flush covers all earlier writes. These counters track them:
 *
 *     asked               the newest flush that was requested
 *     synced              the newest flush that is on the holder's disk
 *     session.answered    the newest flush that the mirror has confirmed
 *     session.common      the lower of `synced` and `answered`
 *     flushed             the newest flush that was acknowledged to the file system
 *
 * The mirror is whole once it has confirmed a flush that followed all the data that it lacked.
 *
 * Invariants:
 *   - A flush succeeds only when each replica that may be in the in-sync set has all earlier writes
 *     on disk. The holder starts to wait for the mirror before it asks the managers to add the
 *     mirror, and stops only when it has seen a later version of the set without the mirror.
 *   - An extent's mark is on disk before a write to the extent is applied or sent. The mark is
 *     cleared only after both replicas have flushed, on a connection that has caught up.
 *   - No safety rule depends on a clock. Timeouts only close connections and trigger wishes. */
#include <errno.h>
#include <string.h>

#include "node/worker/mirror/protocol/impl.h"

/* How long one disk may delay a flush that the other disk has finished. The mirror's limit must be
 * the shorter: holder_wish() blames the holder's disk for any lag that lasts longer. */
#define MIRROR_LAG_NS (5 * NS_PER_S)
#define HOLDER_LAG_NS (8 * NS_PER_S)

#define SWEEP_NS         (30 * NS_PER_S)  /* an idle extent stays marked for one or two sweeps */
#define COMPARE_PAUSE_NS (40 * NS_PER_MS) /* between extents of a full comparison */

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

/* Requests a flush of both replicas, and returns its number. The message also tells the mirror
 * whether it has been sent all the data that it lacked. */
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

/* Starts to serve a new epoch, with a flush. Writes that this replica received as the mirror are
 * not marked here, and may not be on disk yet. compare() waits for this flush before it lets the
 * peer clear its marks, which are the only record of those writes. */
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

/* Returns whether the managers may count the mirror as in sync. A wish to add the mirror may be
 * granted at any time until the version changes, without the holder knowing yet. */
static bool may_be_in_set(const struct replica *r)
{
    return r->cfg.state.set.is_in_sync || r->offered_in == r->cfg.state.set.version;
}

/* Decides which flushes have succeeded. If neither branch applies, flushes wait. */
static void acknowledge(struct replica *r)
{
    /* A whole mirror may be offered to the managers, so a flush now needs both disks. */
    if (is_mirror_whole(r)) {
        r->offered_in = r->cfg.state.set.version;
        r->whole_at = r->session.heard_at;
        r->flushed = MAX(r->flushed, r->session.common);
    } else if (!may_be_in_set(r) && r->session.stage != STAGE_CAUGHT_UP &&
               !r->cfg.state.set.needs_both) {
        /* The holder's disk alone is enough only if the mirror cannot be promoted, and the user has
         * not demanded two copies. The mirror must also not be about to become whole, or it would
         * be offered without a write that was acknowledged here. */
        r->flushed = r->synced;
    }
}

enum mirror_wish holder_wish(const struct replica *r)
{
    if (!may_be_in_set(r))
        return WISH_NONE;
    /* Flushes are waiting for a mirror that cannot confirm them. Allow it a moment to reconnect,
     * and then ask the managers to drop it, so that the holder can continue alone. */
    if (!is_mirror_whole(r))
        return r->now - r->whole_at >= SILENCE_NS ? WISH_DROP : WISH_NONE;
    if (!r->cfg.state.set.is_in_sync)
        return WISH_ADD;
    /* A slow mirror would have been disconnected by now, so this lag is the holder's own disk. The
     * mirror is in sync, and can take over. */
    return r->now - r->session.even_at >= HOLDER_LAG_NS ? WISH_RESIGN : WISH_NONE;
}

/* Tracks for how long one disk has been behind the other, and disconnects a mirror whose disk
 * hangs. Such a mirror still sends pings, so the connection would never time out. */
static void watch_disks(struct replica *r)
{
    struct session *s = &r->session;
    uint64_t common = MIN(r->synced, s->answered);

    if (common != s->common || r->synced == s->answered || s->even_at == 0)
        s->even_at = r->now;
    s->common = common;
    if (s->answered < r->synced && r->now - s->even_at >= MIRROR_LAG_NS) {
        /* Count the lag as silence, so that the wish to drop the mirror follows at once. */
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

/* Requests a flush after every `sync_every` bytes, and holds writers back until the previous such
 * flush is on disk. Without this limit, a sync of a large backlog could take so long that a healthy
 * disk would count as hanging. */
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

/* Marks the extents `first` to `last`, and returns once the marks are on disk; false after a disk
 * error. If a write came before its mark, a crash could leave a difference that is never
 * compared. */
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

/* Clears the marks of the extents that were not written since the previous sweep, to keep the next
 * catch-up short. `sweep_flush` covers all writes before that sweep, so those extents are equal on
 * both disks once both replicas have finished that flush. */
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
    /* Throttle a full comparison, which is only a check; catching up runs at full speed. Steps may
     * be a whole tick apart, so the schedule may lag by one tick and then send several extents. */
    if (s->comparison != 0)
        s->compare_at =
            MAX(s->compare_at + REPLICA_TICK_NS, r->now) - REPLICA_TICK_NS + COMPARE_PAUSE_NS;
}

/* Advances the comparison of the images, one extent at a time: sends the extent's hashes, waits for
 * the mirror's list of differing blocks, and sends those blocks. The same procedure serves to catch
 * up, and for the full comparison that the managers request periodically. */
static void compare(struct replica *r)
{
    struct session *s = &r->session;

    while (s->differing != 0 && replica_can_write(r))
        send_differing_block(r);
    if (s->remaining > 0) {
        if (s->differing == 0 && !s->awaits_differ && r->now >= s->compare_at)
            send_hashes(r);
    } else if (s->stage == STAGE_CATCHING_UP && r->synced >= r->first_flush) {
        /* All differences have been sent. The mirror is whole once it confirms this flush. */
        s->stage = STAGE_CAUGHT_UP;
        s->first_whole = ask_flush(r);
    } else if (s->comparison != 0) {
        /* A full comparison has ended. The flush makes the repaired blocks durable. */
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
    /* The peer knows a later epoch, so this replica has been replaced as the holder. */
    if (m->kind == MESSAGE_REFUSED && m->at > r->cfg.state.set.epoch)
        replica_stop_serving(r);
    if (m->kind == MESSAGE_MARKS && m->at < marks_used(r) && m->data.len <= marks_used(r) - m->at) {
        memcpy(r->to_compare + m->at, m->data.ptr, m->data.len);
        return true;
    }
    if (m->kind != MESSAGE_READY)
        return false;
    /* Compare what either replica has marked. The peer's marks cover the writes that it made as the
     * former holder, which may never have arrived here. */
    for (size_t i = 0; i < marks_used(r); i++)
        r->to_compare[i] |= r->cfg.marks[i];
    r->session.stage = STAGE_CATCHING_UP;
    /* Earlier flushes were not sent on this connection, so do not wait for their answers. This
     * acknowledges nothing, because the mirror is not whole yet. */
    r->session.answered = r->asked;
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
    /* The only other valid message answers the pending hashes, and names no block beyond the
     * extent. */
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
