/* Runs one of the two copies of a mirrored volume: gives it the role that the managers have
 * assigned, and manages its connection to the other copy. holder.c and mirror.c implement the two
 * roles. Neither waits for the disk: see backlog.c and queue.c.
 *
 * Terms:
 *   - A replica is one copy: a block image with its saved state and its marks. The holder is the
 *     replica that serves reads and writes. The mirror receives the holder's writes.
 *   - The in-sync list (struct mirror_set) is the managers' record of which replica has which role, and of
 *     whether the mirror is in sync, that is, has every acknowledged write. Only a
 *     mirror in the in-sync list is promoted automatically.
 *   - The in-sync list's version grows with every change. Its epoch grows whenever a holder begins to serve:
 *     after a failover, and after a restart of the holder.
 *   - A wish is a change of the in-sync list that the holder asks the managers for.
 *   - The image consists of sectors, which form blocks, which form extents. An extent's mark is a
 *     bit on disk that says that the two images may differ in that extent.
 *   - A replica is behind if it knows that it may lack acknowledged writes although the in-sync list has
 *     it: it has left for a shutdown, or the holder has told it that it has gone back in time.
 *
 * Invariants:
 *   - A replica saves an in-sync list before it acts on it, so a crash cannot take it back to an earlier
 *     role.
 *   - A holder serves only an epoch that began while its process was running. After a crash it may
 *     have lost writes that the mirror has, so it needs a new epoch.
 *   - A connection belongs to one epoch. So once the mirror is promoted, the former holder can get
 *     no flush confirmed, and can acknowledge no further writes.
 *   - Each extent in which the two images may differ, also after a loss of power, is marked on the
 *     disk of at least one replica. A new image is all zeros apart from its marked extents.
 *   - A replica that is behind does not serve. If a promotion has overtaken its report, the
 *     managers give the role back to the former holder. It takes a new mirror only if a user has
 *     chosen its data.
 *   - After a failed write or sync the replica does nothing more. A failed sync is never retried:
 *     the kernel may have dropped the unwritten pages, and would report success the second time. A
 *     failed read of the image affects only that sector. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/byte_order.h"
#include "base/invariant.h"
#include "mirror/points/transfer.h"
#include "mirror/protocol/impl.h"

FIELDS_DEFINE(replica_state, REPLICA_STATE_FIELDS);

static uint8_t *take_bytes(uint8_t **at, size_t len)
{
    *at += len;
    return *at - len;
}

/* Creates a replica. A single allocation provides all the memory that it will ever need. Most of
 * that memory is touched only when the volume is busy. */
int replica_new(const struct replica_config *cfg, struct replica **out)
{
    const size_t backlog_len = cfg->queue_depth * sizeof(struct entry);
    const size_t entries_len = cfg->extent_blocks * cfg->block_sectors * REPLICA_CHECKSUM_LEN;
    const size_t one_block = cfg->sector_len * cfg->block_sectors;
    struct replica *r = calloc(1, sizeof(*r) + backlog_len + buffers_memory_len(cfg) +
                                      (3 + SUBSTITUTE_BLOCKS) * one_block + entries_len +
                                      (6 + 2 * BITMAP_COUNT) * cfg->bitmap_len);
    uint8_t *at;

    if (r == NULL)
        return -ENOMEM;
    CHECK(cfg->queue_len >= MAX(4 * cfg->write_len_max, one_block * cfg->extent_blocks));
    r->cfg = *cfg;
    r->losses = cfg->state.losses;
    r->scrub = cfg->state.scrub;
    at = (uint8_t *)(r + 1);
    r->backlog.entries = (void *)take_bytes(&at, backlog_len);
    buffers_init(r, take_bytes(&at, buffers_memory_len(cfg)));
    r->block = take_bytes(&at, one_block);
    r->points.block = take_bytes(&at, one_block);
    r->fetched = take_bytes(&at, one_block);
    r->substitutes.data = take_bytes(&at, SUBSTITUTE_BLOCKS * one_block);
    r->checksums.entries = take_bytes(&at, entries_len);
    r->checksums.stale = take_bytes(&at, cfg->bitmap_len);
    r->checksums.unproven = take_bytes(&at, cfg->bitmap_len);
    r->checksums.written = take_bytes(&at, cfg->bitmap_len);
    r->recent = take_bytes(&at, cfg->bitmap_len);
    r->thin.allocated = take_bytes(&at, cfg->bitmap_len);
    r->to_compare = take_bytes(&at, cfg->bitmap_len);
    for (enum replica_bitmap which = 0; which < BITMAP_COUNT; which++) {
        r->bitmaps[which].durable = take_bytes(&at, cfg->bitmap_len);
        r->bitmaps[which].saving = take_bytes(&at, cfg->bitmap_len);
        bits_copy(r->bitmaps[which].durable, cfg->bitmaps[which], cfg->bitmap_len);
    }
    queue_begin(r);
    checksums_init(r);
    thin_init(r);
    generation_init(r);
    *out = r;
    return 0;
}

void replica_free(struct replica *r)
{
    free(r);
}

/* --- The disk */

void replica_stop_serving(struct replica *r)
{
    if (r->is_serving) {
        r->cfg.io->detach(r->cfg.ctx);
        thin_forget_lack(r);
    }
    r->is_serving = false;
    replica_disconnect(r, LINK_PEER);
    replica_disconnect(r, LINK_SPARE);
    r->accepted = r->to_flush = r->applied;
    r->substitutes.count = 0;
    load_release(r, &r->substitutes.load);
    repair_reset(r);
}

static int mark_all(struct replica *r)
{
    memset(r->cfg.bitmaps[BITMAP_MARKS], 0xff, bitmap_used(r));
    return bits_save_now(r, BITMAP_MARKS);
}

bool replica_mark_all(struct replica *r)
{
    return replica_check(r, mark_all(r));
}

/* Takes the result of a disk operation, and returns whether the disk is still usable. The first
 * error stops the replica for good. */
bool replica_check(struct replica *r, int err)
{
    if (err < 0 && r->disk_error == 0) {
        r->disk_error = err;
        replica_stop_serving(r);
        (void)mark_all(r); /* only a precaution: unflushed extents are marked already */
    }
    return r->disk_error == 0;
}

bool replica_save_state(struct replica *r, const struct replica_state *state)
{
    generation_outdate_save(r);
    if (r->disk_error < 0 || !replica_check(r, r->cfg.io->save_state(r->cfg.ctx, state)))
        return false;
    r->cfg.state = *state;
    return true;
}

/* Records which extents (regions of the disk image) a write is about to change, in two bitmaps.
 * Returns true once those bits are on disk.
 *   - BITMAP_DIRTY means "the checksums may be stale".
 *   - BITMAP_MARKS means "the two replicas may differ". A mirror skips this bitmap here, because
 *     the holder has already marked the write on its own disk. */
bool replica_prepare_bits(struct replica *r, uint64_t offset, size_t len)
{
    const bool is_marked = !r->is_serving || bits_prepare(r, BITMAP_MARKS, r->recent, offset, len);

    return bits_prepare(r, BITMAP_DIRTY, r->checksums.written, offset, len) && is_marked;
}

bool replica_covers(const struct replica *r, uint64_t offset, size_t len)
{
    return len > 0 && len <= r->cfg.state.set.size && offset <= r->cfg.state.set.size - len &&
           offset % r->cfg.sector_len == 0 && len % r->cfg.sector_len == 0;
}

void replica_begin_sync(struct replica *r)
{
    const bool with_checksums = r->checksums.sweep == SWEEP_WANTS_SYNC;

    CHECK(!r->is_syncing);
    r->is_syncing = true;
    if (with_checksums)
        r->checksums.sweep = SWEEP_SYNCING;
    points_sync_begins(r);
    queue_sync(r, with_checksums);
    streams_sync_has_begun(r);
}

void replica_synced(struct replica *r, int err)
{
    r->is_syncing = false;
    if (!replica_check(r, err))
        return;
    r->synced = r->syncing;
    points_sync_has_ended(r);
    r->generations.has_changed = true;
    if (r->checksums.sweep == SWEEP_SYNCING)
        r->checksums.sweep = SWEEP_SYNCED;
}

/* --- Roles */

static bool is_own(const struct replica *r, const struct mirror_copy *c)
{
    return memcmp(c->key, r->cfg.key, MIRROR_KEY_LEN) == 0;
}

static const struct mirror_copy *peer_in(const struct replica *r, const struct mirror_set *s)
{
    return is_own(r, &s->holder) ? &s->mirror : &s->holder;
}

const struct mirror_copy *replica_peer(const struct replica *r, enum replica_link link)
{
    return link == LINK_SPARE ? &r->cfg.state.set.spare : peer_in(r, &r->cfg.state.set);
}

bool replica_is_holder(const struct replica *r)
{
    return is_own(r, &r->cfg.state.set.holder);
}

/* Marks each recently written (dirty) extent as one in which the two images may differ. A mirror
 * normally sets no marks for the writes that it receives, because the holder marks them on its own
 * disk. But the holder may come back with its disk reset to a slightly older snapshot, which lacks
 * those marks. This replica's dirty bits are then the only record of the last writes. */
bool replica_mark_dirty(struct replica *r)
{
    uint8_t *marks = r->cfg.bitmaps[BITMAP_MARKS];

    for (size_t i = 0; i < bitmap_used(r); i++)
        marks[i] |= r->cfg.bitmaps[BITMAP_DIRTY][i];
    return r->disk_error == 0 &&
           ((!r->bitmaps[BITMAP_MARKS].save.is_running &&
             memcmp(marks, r->bitmaps[BITMAP_MARKS].durable, bitmap_used(r)) == 0) ||
            replica_check(r, bits_save_now(r, BITMAP_MARKS)));
}

void replica_command(struct replica *r, const struct mirror_command *command)
{
    const struct mirror_set *s = &command->set;
    const bool holds = is_own(r, &s->holder), is_new_epoch = s->epoch != r->cfg.state.set.epoch;
    const bool has_new_peer =
        memcmp(replica_peer(r, LINK_PEER)->key, peer_in(r, s)->key, MIRROR_KEY_LEN) != 0;
    const bool may_serve = holds && is_new_epoch && generation_may_serve(r, s);
    struct replica_state next = r->cfg.state;
    bool has_exchanged;

    r->comparison_due = command->comparison;
    r->is_comparison_urgent = command->is_comparison_urgent;
    points_command(r, command);
    /* Managers that were restored or downgraded forget the spare, and so does a downgraded daemon. */
    if (s->version == next.set.version && mirror_copy_is_made(&next.set.spare) &&
        !mirror_copy_is_made(&s->spare) && !r->spare.is_forgotten) {
        r->spare.is_forgotten = true;
        replica_disconnect(r, LINK_SPARE);
    }
    /* `s` assigns the roles of holder and mirror. Ignore it unless it is newer than the saved
     * assignment, because a delayed command must not undo a failover. Also ignore it if it gives
     * this replica no role, or if the volume would be too large for the bitmaps. */
    if (r->disk_error < 0 || r->is_closing || s->version <= r->cfg.state.set.version ||
        !(holds || is_own(r, &s->mirror)) || s->size > 8 * r->cfg.bitmap_len * extent_len(r))
        return;
    /* Saving `s` would make this replica forget which copy has the writes that it lacks. Its status
     * shows the managers why it keeps the older list. */
    if (holds && command->chosen_in != 0 &&
        mirror_awaited_peer(&next.set, next.is_behind, s, command->chosen_in) != NULL)
        return;
    /* An epoch is a period in which one holder serves the volume; a failover or a restart ends it.
     * Stop serving before the new epoch is saved below, so that no flush from the old epoch can
     * succeed afterwards. */
    if (is_new_epoch)
        replica_stop_serving(r);
    has_exchanged = spare_follow_set(r, s);
    if (has_new_peer && !has_exchanged) {
        replica_disconnect(r, LINK_PEER);
        r->has_mirror_left = false;
        /* The marks record differences from the previous peer, and say nothing about the new peer,
         * so every extent must be compared. If the previous peer was never created, no mark has
         * been cleared on its account, and the marks already cover all data. */
        if (mirror_copy_is_made(replica_peer(r, LINK_PEER)) && !replica_mark_all(r))
            return;
    }
    if (holds && is_own(r, &next.set.mirror) && !replica_mark_dirty(r))
        return;
    next.set = *s;
    generation_change_set(r, &next, has_new_peer);
    if (has_exchanged)
        next.peer_generation = r->generations.heard = r->session.heard;
    /* A holder's image is the reference for both copies, so it never counts as partial. */
    if (holds && !next.is_behind)
        next.is_partial = false;
    if (replica_save_state(r, &next) && may_serve && !next.is_behind && !next.went_back)
        holder_begin(r);
}

void replica_depart(struct replica *r)
{
    r->is_departing = true;
}

static enum mirror_wish wish(const struct replica *r)
{
    const struct replica_state *state = &r->cfg.state;

    if (r->is_serving)
        return holder_wish(r);
    if (!replica_is_holder(r) || generation_must_inquire(r))
        return WISH_NONE;
    /* This replica is the holder, but is not serving the volume.
     *   - If its disk has failed or its data is outdated, ask the managers for a failover.
     *   - Otherwise ask them for permission to serve again. This is needed after a restart, and
     *     after the peer has refused a connection. */
    return r->disk_error < 0 || state->is_behind || state->went_back ? WISH_RESIGN : WISH_RESTART;
}

/* Returns whether to tell the managers that this replica is connected. The managers assume that
 * a connected mirror has current data. A mirror therefore reports the connection only after the
 * holder has told it whether its data is outdated. */
static bool reports_connection(const struct replica *r)
{
    return is_connected(r) && (replica_is_holder(r) || r->session.has_heard_holder);
}

struct mirror_status replica_status(const struct replica *r)
{
    struct mirror_status s = { .set = r->cfg.state.set,
                               .wish = wish(r),
                               .is_serving = r->is_serving,
                               .is_connected = reports_connection(r),
                               .is_partial = r->cfg.state.is_partial,
                               .disk_error = r->disk_error,
                               .remaining = compare_bytes_left(r, &r->session),
                               .lacks_room = r->thin.lacks_room,
                               .comparison = r->comparison_done,
                               .mended = r->mended,
                               .undecided = r->undecided,
                               .protocol = REPLICA_PROTOCOL,
                               .is_behind = r->cfg.state.is_behind,
                               .went_back = r->cfg.state.went_back,
                               .has_refused_holder = r->generations.has_refused_holder,
                               .repaired = r->repair.repaired,
                               .unrepaired = substitutes_refused(r) * r->cfg.sector_len,
                               .unmended = r->unmended,
                               .losses = r->losses,
                               .spare = spare_status(r),
                               .points = points_status(r) };

    /* The managers decide on restarts and promotions by the exact generation. While the copy is in
     * use, the generation changes all the time, so a value that lags behind is reported. */
    s.generation =
        r->is_serving || s.is_connected ? r->generations.reported : r->cfg.state.generation;
    memcpy(s.key, r->cfg.key, sizeof(s.key));
    return s;
}

/* --- The connection */

static void put_head(uint8_t out[REPLICA_HEAD_LEN], const struct message *m)
{
    (void)be_put(be_put(be_put(out, m->kind, 1), m->at, 8), m->value, 8);
}

void session_send(struct replica *r, struct session *s, struct message m)
{
    uint8_t head[REPLICA_HEAD_LEN];

    /* A disk error may have ended the connection while the message was put together. */
    if (s->stage == STAGE_ALONE)
        return;
    s->write_count += m.kind == MESSAGE_WRITE || m.kind == MESSAGE_ZEROS;
    put_head(head, &m);
    r->cfg.io->send(r->cfg.ctx, link_of(r, s), head, m.data);
}

bool session_can_send(const struct replica *r, const struct session *s)
{
    return r->cfg.io->can_send(r->cfg.ctx, link_of(r, s));
}

void replica_send(struct replica *r, struct message m)
{
    session_send(r, &r->session, m);
}

static void abandon_session(struct replica *r, enum replica_link link)
{
    compare_abandon(r, session_of(r, link));
    if (link == LINK_SPARE)
        return;
    parting_note(r);
    if (r->cfg.points != NULL)
        point_fetch_cancel(r->cfg.points);
}

void replica_disconnect(struct replica *r, enum replica_link link)
{
    r->cfg.io->disconnect(r->cfg.ctx, link);
    /* A mirror discards the messages that it has received but not yet processed. This is safe,
     * because they could just as well have been lost with the connection. A holder that has stopped
     * serving discards its queued writes here. */
    if (!r->is_serving && link == LINK_PEER)
        backlog_clear(r);
    abandon_session(r, link);
    *session_of(r, link) = (struct session){ .stage = STAGE_ALONE };
}

bool replica_wants_to_dial(const struct replica *r, enum replica_link link)
{
    const bool needs_mirror =
        r->is_serving && !r->cfg.state.went_back && mirror_copy_is_made(replica_peer(r, LINK_PEER));

    if (link == LINK_SPARE)
        return spare_wants_to_dial(r);
    return r->session.stage == STAGE_ALONE && r->now >= r->dial_at &&
           (needs_mirror || generation_must_inquire(r));
}

bool replica_misses_holder(const struct replica *r)
{
    return r->session.stage == STAGE_ALONE && is_own(r, &r->cfg.state.set.mirror) &&
           r->disk_error == 0 && !r->is_departing && !r->is_closing && !thin_keeps_mirror_away(r);
}

static void begin_session(struct replica *r, enum replica_link link, unsigned protocol,
                          const uint8_t salt[REPLICA_SALT_LEN])
{
    struct session *s = session_of(r, link);

    abandon_session(r, link);
    *s = (struct session){ .stage = STAGE_GREETED, .protocol = protocol, .was_heard = true };
    memcpy(s->salt, salt, REPLICA_SALT_LEN);
}

void replica_greet(struct replica *r, enum replica_link link, unsigned protocol,
                   const uint8_t salt[REPLICA_SALT_LEN], uint8_t out_hello[REPLICA_HELLO_LEN])
{
    begin_session(r, link, protocol, salt);
    if (link == LINK_PEER)
        memset(r->to_compare, 0, bitmap_used(r));
    /* A holder that is not yet serving connects only to learn whether its own data is outdated. It
     * can tell from two counters (the epoch and the generation), which the peer sends whenever it
     * refuses a connection. So such a holder provokes a refusal by sending the invalid epoch
     * UINT64_MAX. */
    memcpy(be_put(out_hello, r->is_serving ? r->cfg.state.set.epoch : UINT64_MAX, 8), salt,
           REPLICA_SALT_LEN);
}

bool replica_accept(struct replica *r, unsigned protocol, const uint8_t hello[REPLICA_HELLO_LEN],
                    uint8_t out_refusal[REPLICA_HEAD_LEN])
{
    const struct mirror_set *s = &r->cfg.state.set;

    put_head(out_refusal,
             &(struct message){ MESSAGE_REFUSED, s->epoch, r->generations.heard, { 0 } });
    /* This check fences a former holder: its epoch is older, so it gets no connection. The refusal
     * carries this replica's epoch, which tells the former holder to stop serving. */
    if (r->disk_error < 0 || r->is_closing || be_get(hello, 8) != s->epoch ||
        !is_own(r, &s->mirror) || thin_keeps_mirror_away(r))
        return false;
    if (!generation_accepts_holder(r, protocol))
        return false;
    replica_disconnect(r, LINK_PEER);
    begin_session(r, LINK_PEER, protocol, hello + 8);
    return true;
}

bool replica_can_receive(const struct replica *r)
{
    return replica_is_holder(r) || (backlog_has_room(r) && past_can_receive(r));
}

static bool dispatch(struct replica *r, struct session *s, const struct message *m)
{
    if (past_is_message(r, m))
        return past_receive(r, s, m);
    return replica_is_holder(r) ? holder_receive(r, s, m) : mirror_receive(r, m);
}

void replica_receive(struct replica *r, enum replica_link link, struct slice message)
{
    struct session *s = session_of(r, link);
    struct message m;

    if (s->stage == STAGE_ALONE || message.len < REPLICA_HEAD_LEN) {
        replica_disconnect(r, link);
        return;
    }
    m = (struct message){ message.ptr[0], be_get(message.ptr + 1, 8), be_get(message.ptr + 9, 8),
                          slice_of(message.ptr + REPLICA_HEAD_LEN,
                                   message.len - REPLICA_HEAD_LEN) };
    s->was_heard = true;
    s->has_heard_holder = session_is_open(s);
    if (m.kind == MESSAGE_PING) {
        s->heard = MAX(s->heard, m.at);
        if (link == LINK_PEER)
            r->generations.heard = MAX(r->generations.heard, m.at);
        s->peer_progress = m.value;
    } else if (!dispatch(r, s, &m)) {
        replica_disconnect(r, link);
    }
}

void replica_wake_at(struct replica *r, mono_ns at)
{
    r->wake_at = MIN(r->wake_at, at);
}

bool replica_needs_step(const struct replica *r)
{
    return r->wake_at <= r->now;
}

static void check_invariants(const struct replica *r)
{
    /* Only an up-to-date holder may serve; any other copy would give the application old data. */
    CHECK(!r->is_serving || (replica_is_holder(r) && !r->cfg.state.is_behind));
    DCHECK(IMPLIES(r->disk_error < 0, !r->is_serving));
    DCHECK(IMPLIES(r->substitutes.count > 0, r->is_serving));
    DCHECK(IMPLIES(r->spare.session.stage != STAGE_ALONE, r->is_serving));
}

static void watch_silence(struct replica *r, enum replica_link link)
{
    struct session *s = session_of(r, link);

    /* A mirror stops reading from the socket while its queue of messages is full. That time must
     * not count towards the timeout for a silent peer. */
    if (s->was_heard || !replica_can_receive(r))
        s->heard_at = r->now;
    s->was_heard = false;
    /* A connection that has caught up or is catching up carries a ping at every tick, so silence
     * means that the peer or the network has failed. */
    if (s->stage != STAGE_ALONE && r->now - s->heard_at >= SILENCE_NS)
        replica_disconnect(r, link);
}

/* Writes can keep a connection full, and the peer must hear of a new generation all the same. */
static void ping(struct replica *r, struct session *s)
{
    if (!session_is_open(s) || r->now < s->ping_at ||
        (!session_can_send(r, s) && s->announced == r->cfg.state.shared_generation))
        return;
    s->announced = r->cfg.state.shared_generation;
    session_send(r, s,
                 (struct message){ .kind = MESSAGE_PING,
                                   .at = r->cfg.state.shared_generation,
                                   .value = r->queue.progress });
    s->ping_at = r->now + REPLICA_TICK_NS;
}

mono_ns replica_step(struct replica *r, mono_ns now)
{
    r->now = now;
    r->wake_at = now + REPLICA_TICK_NS;
    watch_silence(r, LINK_PEER);
    watch_silence(r, LINK_SPARE);
    points_step(r);
    if (r->is_serving)
        holder_step(r);
    else if (r->session.stage != STAGE_ALONE && !replica_is_holder(r))
        mirror_step(r);
    past_step(r);
    checksums_step(r);
    if (r->cfg.points != NULL && point_log_wants_image_sync(r->cfg.points) && !r->is_syncing)
        replica_begin_sync(r);
    generation_step(r);
    streams_step(r);
    bits_step(r);
    queue_step(r);
    buffers_step(r);
    if (wish(r) == WISH_RESTART)
        r->generations.wished_restart_in = r->cfg.state.set.version;
    ping(r, &r->session);
    ping(r, &r->spare.session);
    check_invariants(r);
    return r->wake_at;
}
