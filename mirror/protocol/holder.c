/* Implements the holder of a mirrored volume: applies writes, and decides when a flush has
 * succeeded. replica.c defines the terms.
 *
 *     alone -> greeted -> catching up -> caught up      a closed connection leads back to "alone"
 *
 * compare.c brings the mirror up to date, and repair.c serves reads.
 *
 * Flushes are numbered, and a flush covers all earlier writes. These counters track them:
 *
 *     requested           the newest flush that was requested
 *     synced              the newest flush that is on the holder's disk
 *     session.answered    the newest flush that the mirror has confirmed
 *     session.common      the lower of `synced` and `answered`
 *     flushed             the newest flush that has succeeded
 *
 * Writes are numbered too. One is `accepted` into the backlog, `applied` to the image and sent, `covered` by a flush that
 * was requested, and at last `acknowledged`.
 *
 * The mirror is whole once it has confirmed a flush that followed all the data that it lacked.
 *
 * Invariants:
 *   - A flush succeeds only when each replica that may be in the in-sync list has all earlier writes
 *     on disk. The holder starts to wait for the mirror before it asks the managers to add the
 *     mirror, and stops only when it has seen a later version of the in-sync list without the mirror, or when
 *     the mirror has recorded on its own disk that it must not be promoted.
 *   - An extent's mark is on disk before a write to the extent is applied or sent. The mark is
 *     cleared only after both replicas have flushed, on a connection that has caught up.
 *   - No safety rule depends on a clock. Timeouts only close connections and trigger wishes. */
#include <errno.h>
#include <string.h>

#include "base/invariant.h"
#include "base/previous/mirror_protocols.h"
#include "mirror/protocol/impl.h"

/* How long a disk may stall before it counts as hung. A disk is stalled while it makes no progress
 * and has finished fewer flushes than the other node's disk.
 *
 * The mirror's limit must be the shorter one, so that a hung mirror is disconnected first. The
 * holder can then blame any longer stall on its own disk. */
#define MIRROR_LAG_NS (5 * NS_PER_S)
#define HOLDER_LAG_NS (8 * NS_PER_S)

/* --- Flushes */

/* Records in `open_flushes` which writes to acknowledge when the newest flush succeeds. If that
 * list is full, its last entry is overwritten. The writes of the overwritten entry are then
 * acknowledged with the newest flush, which covers them too. */
static void note_open_flush(struct replica *r)
{
    struct open_flushes *open = &r->open_flushes;

    if (r->covered == r->applied)
        return;
    r->covered = r->applied;
    open->count = MIN(open->count + 1, ARRAY_LEN(open->items));
    open->items[open->count - 1] = (struct open_flush){ r->requested, r->covered };
}

static void acknowledge_writes(struct replica *r)
{
    struct open_flushes *open = &r->open_flushes;
    size_t ended = 0;

    while (ended < open->count && open->items[ended].flush <= r->flushed)
        r->acknowledged = open->items[ended++].write;
    open->count -= ended;
    memmove(open->items, open->items + ended, open->count * sizeof(*open->items));
}

/* Requests a flush of both replicas, and returns its number. The message also tells the mirror
 * whether it has been sent all the data that it lacked. */
uint64_t holder_request_flush(struct replica *r)
{
    r->has_written = false;
    r->requested++;
    note_open_flush(r);
    for (enum replica_link link = 0; link < LINK_COUNT; link++) {
        struct session *s = session_of(r, link);

        if (session_is_open(s))
            session_send(r, s,
                         (struct message){ .kind = MESSAGE_FLUSH,
                                           .at = r->requested,
                                           .value = s->stage == STAGE_CAUGHT_UP });
    }
    return r->requested;
}

/* Starts to serve as the holder, and requests a first flush.
 *
 * The flush matters after a failover. This node may have unsynced writes from the old holder, and
 * would lose them in a crash. The old holder has a bitmap that records where those writes went, but
 * clears the bitmap once it has caught up as the new mirror. The writes must be durable here by
 * then, so compare_step() does not end the catch-up until this node has synced them. */
void holder_begin(struct replica *r)
{
    r->is_serving = r->generations.is_trusted = true;
    r->has_mirror_left = r->spare.has_left = false;
    thin_forget_lack(r);
    r->repair = (struct repair){ .count = r->repair.count };
    points_begin(r);
    r->first_flush = holder_request_flush(r);
}

/* Requests a flush if any write has been applied since the last flush was requested. */
void holder_flush_writes(struct replica *r)
{
    if (r->has_written)
        (void)holder_request_flush(r);
}

void replica_flush(struct replica *r)
{
    r->to_flush = r->accepted;
}

uint64_t replica_accepted(const struct replica *r)
{
    return r->accepted;
}

uint64_t replica_applied(const struct replica *r)
{
    return r->applied;
}

uint64_t replica_flushed(const struct replica *r)
{
    return r->acknowledged;
}

bool holder_has_whole_mirror(const struct replica *r)
{
    return session_is_whole(&r->session);
}

/* Returns whether the managers might regard the mirror as in sync. Either they have said so, or the
 * holder has reported the mirror as in sync and has not received their answer yet. */
bool holder_may_count_mirror(const struct replica *r)
{
    return r->cfg.state.set.is_in_sync || r->offered_in == r->cfg.state.set.version;
}

bool replica_is_cut_off(const struct replica *r)
{
    return replica_is_holder(r) &&
           ((holder_may_count_mirror(r) && !r->has_mirror_left && !is_connected(r)) ||
            (spare_may_count(r) && !r->spare.has_left && !session_is_open(&r->spare.session)));
}

/* Returns whether a flush may succeed on the holder's disk alone. */
static bool may_go_alone(const struct replica *r)
{
    /* A mirror that has caught up can be reported as in sync at any moment, so it must not miss a
     * flush. */
    if (r->session.stage == STAGE_CAUGHT_UP)
        return false;
    /* Wait for the mirror if the user requires two copies of each write. A shutdown is exempt,
     * because it would otherwise hang. */
    if (r->cfg.state.set.needs_both && !r->is_departing)
        return false;
    /* A mirror that lacks this flush must never be promoted. That is certain if the mirror has left,
     * because it then refuses a promotion, or if the managers cannot count it as in sync. */
    return r->has_mirror_left || !holder_may_count_mirror(r);
}

/* Decides which flushes have succeeded. If neither branch applies, flushes wait. */
static void acknowledge(struct replica *r)
{
    const uint64_t limit = spare_limit_flushes(r);

    /* A mirror with all the data may take over if the holder fails. With such a mirror, a flush
     * succeeds only when both disks have finished it. */
    if (holder_has_whole_mirror(r)) {
        r->offered_in = r->cfg.state.set.version;
        r->whole_at = r->session.heard_at;
        r->flushed = MAX(r->flushed, MIN(r->session.common, limit));
    } else if (may_go_alone(r)) {
        DCHECK(r->has_mirror_left ||
               (!r->cfg.state.set.is_in_sync && r->offered_in != r->cfg.state.set.version));
        r->flushed = MAX(r->flushed, MIN(r->synced, limit));
    }
    acknowledge_writes(r);
}

enum mirror_wish holder_wish(const struct replica *r)
{
    /* Managers that know of no spare ignore a wish about it. Any new version ends the wait for it. */
    if (r->spare.is_forgotten && spare_may_count(r))
        return WISH_DROP;
    if (!holder_may_count_mirror(r))
        return WISH_NONE;
    /* Flushes are waiting for a mirror that cannot confirm them. Allow it a moment to reconnect,
     * and then ask the managers to drop it, so that the holder can continue alone. */
    if (!holder_has_whole_mirror(r))
        return r->has_mirror_left || r->now - r->whole_at >= SILENCE_NS ? WISH_DROP : WISH_NONE;
    if (!r->cfg.state.set.is_in_sync)
        return WISH_ADD;
    /* If the holder's disk is hung, ask the managers to let the mirror take over. The mirror cannot
     * be the cause of such a long stall, because watch_disks() would already have disconnected
     * it. */
    if (r->now - r->session.moved_at >= HOLDER_LAG_NS || queue_hangs(r, HOLDER_LAG_NS))
        return WISH_RESIGN;
    if (r->thin.lacks_room && r->now - r->thin.lacking_since >= HOLDER_LAG_NS)
        return WISH_RESIGN;
    return WISH_NONE;
}

/* Disconnects the mirror if its disk is hung. Such a mirror still sends pings, so the connection
 * would never time out.
 *
 * The function tracks when the slower of the two disks last made progress. A slow disk that still
 * makes progress only delays the writers. A mirror older than 0.15.0 does not report its disk's
 * progress, so only its answers to flushes count. */
static void watch_disks(struct replica *r, struct session *s)
{
    const uint64_t common = MIN(r->synced, s->answered);
    const uint64_t progress = s->answered < r->synced ? s->peer_progress : r->queue.progress;

    if (common != s->common || r->synced == s->answered || progress != s->slower_progress ||
        s->moved_at == 0)
        s->moved_at = r->now;
    s->common = common;
    s->slower_progress = progress;
    if (s->answered < r->synced && r->now - s->moved_at >= MIRROR_LAG_NS) {
        /* Backdate the last contact to the start of the stall, so that holder_wish() asks the
         * managers at once to drop the mirror. */
        if (s == &r->session)
            r->whole_at = MIN(r->whole_at, s->moved_at);
        replica_disconnect(r, link_of(r, s));
    }
}

/* --- Writes */

bool holder_can_send_to(const struct replica *r, const struct session *s)
{
    return r->paced_len < r->cfg.sync_every && (!session_is_open(s) || session_can_send(r, s));
}

bool holder_can_send_write(const struct replica *r)
{
    return holder_can_send_to(r, &r->session) && holder_can_send_to(r, &r->spare.session);
}

/* Returns the newest flush that is on the disks of all connected copies. */
static uint64_t synced_everywhere(const struct replica *r)
{
    const struct session *spare = &r->spare.session;

    return MIN(is_connected(r) ? r->session.common : r->synced,
               session_is_open(spare) ? spare->common : r->synced);
}

/* Requests a flush after every `sync_every` bytes, and holds writers back until the previous such
 * flush is on disk. Without this limit, one sync could take so long that a healthy disk would count as hanging. */
static void pace(struct replica *r)
{
    if (r->paced_len < r->cfg.sync_every || synced_everywhere(r) < r->pace_flush)
        return;
    r->paced_len = 0;
    r->pace_flush = holder_request_flush(r);
    /* Schedule another replica_step() at once, to apply the writes that were held back. */
    replica_wake_at(r, r->now);
}

static void send_data(struct replica *r, struct session *s, uint64_t offset, struct slice data)
{
    for (size_t at = 0; session_is_open(s) && at < data.len; at += REPLICA_DATA_LEN_MAX)
        session_send(
            r, s,
            (struct message){
                .kind = MESSAGE_WRITE,
                .at = offset + at,
                .data = slice_of(data.ptr + at, MIN(data.len - at, REPLICA_DATA_LEN_MAX)) });
}

void holder_send_write(struct replica *r, struct session *s, uint64_t offset, struct slice data)
{
    r->paced_len += data.len;
    send_data(r, s, offset, data);
}

static void send_hole(struct replica *r, struct session *s, uint64_t offset, struct slice zeros)
{
    if (previous_mirror_lacks_holes(s->protocol))
        send_data(r, s, offset, zeros);
    else if (session_is_open(s))
        session_send(r, s,
                     (struct message){ .kind = MESSAGE_ZEROS, .at = offset, .value = zeros.len });
}

void holder_send_hole(struct replica *r, struct session *s, uint64_t offset, struct slice zeros)
{
    r->paced_len += zeros.len;
    send_hole(r, s, offset, zeros);
}

bool replica_can_write(const struct replica *r)
{
    return backlog_has_room(r);
}

uint64_t replica_write(struct replica *r, uint64_t offset, struct slice data)
{
    if (!r->is_serving || !replica_covers(r, offset, data.len) ||
        !backlog_append(r, &(struct message){ .kind = MESSAGE_WRITE, .at = offset, .data = data }))
        return 0;
    r->used_at = r->now;
    return ++r->accepted;
}

/* Applies a write to the local disk image, and sends it to the mirror. `now` must be the time
 * returned by points_take_due(). Returns false once the disk has failed.
 *
 * The caller must first record on disk that the two copies may differ in the written range (see
 * BITMAP_MARKS). Otherwise a crash could leave the copies different, with no record of where. */
bool holder_apply_write(struct replica *r, struct entry *e, wall_ns now)
{
    DCHECK(bits_are_durable(r, BITMAP_MARKS, e->message.at, e->message.data.len));
    if (!points_note_write(r, now) || !checksums_write(r, e))
        return false;
    r->has_written = r->parting.has_written_since = true;
    repair_note_write(r, e->message.at, e->message.data.len);
    r->paced_len += e->message.data.len;
    for (enum replica_link link = 0; link < LINK_COUNT; link++)
        if (!session_of(r, link)->comparison.is_freeing)
            (e->is_hole ? send_hole : send_data)(r, session_of(r, link), e->message.at,
                                                 e->message.data);
    return true;
}

/* Clears the marks of the extents that were not written since the previous sweep, to keep the next
 * catch-up short. `sweep_flush` covers all writes before that sweep, so those extents are equal on
 * both disks once both replicas have finished that flush. It waits for a spare too: see spare.c. */
static void sweep(struct replica *r)
{
    uint8_t *marks = r->cfg.bitmaps[BITMAP_MARKS];
    struct session *s = &r->session;

    if (r->now < s->sweep_at || synced_everywhere(r) < s->sweep_flush)
        return;
    if (s->sweep_flush != 0 && memcmp(marks, r->recent, bitmap_used(r)) != 0) {
        memcpy(marks, r->recent, bitmap_used(r));
        bits_save_soon(r, BITMAP_MARKS);
    }
    memset(r->recent, 0, bitmap_used(r));
    holder_flush_writes(r);
    s->sweep_flush = r->requested;
    s->sweep_at = r->now + SWEEP_NS;
}

/* --- Events */

/* Chooses the extents to compare with the mirror. `to_compare` has the mirror's marks, which cover the writes
 * that it made as the former holder. Returns false once the disk has failed. */
static bool choose_extents(struct replica *r, const struct message *ready)
{
    const uint8_t *marks = r->cfg.bitmaps[BITMAP_MARKS];

    if (ready->at >= r->generations.heard && parting_is_shared(r, ready->data)) {
        memcpy(r->to_compare, r->recent, bitmap_used(r));
        return true;
    }
    if (!generation_check_mirror(r, ready->at))
        return false;
    for (size_t i = 0; i < bitmap_used(r); i++)
        r->to_compare[i] |= marks[i];
    return true;
}

static bool receive_ready(struct replica *r, struct session *s, const struct message *m)
{
    if (!generation_check_own(r, m->value) || (s == &r->session && !choose_extents(r, m)))
        return false;
    s->stage = STAGE_CATCHING_UP;
    /* Earlier flushes were not sent on this connection, so do not wait for their answers. This
     * acknowledges nothing, because the mirror is not whole yet. */
    s->answered = r->requested;
    points_connected(r, s);
    compare_begin(r, s, 0);
    s->comparison.is_freeing = is_thin(r) && s == &r->session && r->has_mirror_left;
    return true;
}

static bool receive_greeting(struct replica *r, struct session *s, const struct message *m)
{
    if (m->kind == MESSAGE_REFUSED) {
        /* The peer knows a later epoch, so this replica has been replaced as the holder. */
        if (m->at > r->cfg.state.set.epoch)
            replica_stop_serving(r);
        (void)generation_check_own(r, m->value);
        return false;
    }
    /* While a holder is not serving, it connects only to learn whether its disk was rolled back
     * (see generation.c). The peer must answer with MESSAGE_REFUSED, which was handled above. */
    if (!r->is_serving)
        return false;
    if (m->kind == MESSAGE_MARKS && m->at < bitmap_used(r) &&
        m->data.len <= bitmap_used(r) - m->at) {
        if (s == &r->session)
            memcpy(r->to_compare + m->at, m->data.ptr, m->data.len);
        return true;
    }
    if (m->kind == MESSAGE_POINT)
        return points_answer_mirror(r, s, m);
    return m->kind == MESSAGE_READY && receive_ready(r, s, m);
}

static void note_leaving(struct replica *r, const struct session *s)
{
    if (s == &r->session) {
        r->has_mirror_left = true;
        r->dial_at = r->now + SILENCE_NS;
    } else {
        r->spare.has_left = true;
        r->spare.dial_at = r->now + SILENCE_NS;
    }
}

bool holder_receive(struct replica *r, struct session *s, const struct message *m)
{
    if (s->stage == STAGE_GREETED)
        return receive_greeting(r, s, m);
    switch (m->kind) {
    case MESSAGE_FLUSHED:
        if (m->at <= s->answered || m->at > r->requested)
            return false;
        s->answered = m->at;
        return true;
    case MESSAGE_LEAVE:
        /* Closing the connection tells the mirror that its process may exit. */
        note_leaving(r, s);
        return false;
    case MESSAGE_BLOCK:
        return s == &r->session && repair_receive(r, m);
    default:
        return compare_receive(r, s, m);
    }
}

static void check_invariants(const struct replica *r)
{
    /* Acknowledging a flush that is not on this disk would lose data, so this check is always on. */
    CHECK(r->flushed <= r->synced && r->synced <= r->syncing && r->syncing <= r->requested);
    DCHECK(r->acknowledged <= r->covered && r->covered <= r->applied);
}

void holder_step(struct replica *r)
{
    for (enum replica_link link = 0; link < LINK_COUNT; link++)
        if (session_is_open(session_of(r, link)))
            watch_disks(r, session_of(r, link));
    acknowledge(r);
    backlog_step(r);
    /* If applied writes are waiting to be flushed, request one flush that covers them all. */
    if (r->is_serving && r->covered < MIN(r->to_flush, r->applied))
        (void)holder_request_flush(r);
    for (enum replica_link link = 0; link < LINK_COUNT; link++)
        if (session_is_open(session_of(r, link)))
            compare_step(r, session_of(r, link));
    if (r->is_serving)
        repair_step(r);
    if (holder_has_whole_mirror(r))
        sweep(r);
    pace(r);
    if (r->is_serving && !r->is_syncing && r->synced < r->requested) {
        r->syncing = r->requested;
        replica_begin_sync(r);
    }
    check_invariants(r);
}
