/* Decides when a replica takes a point, tells the mirror, and saves what a write is about to replace.
 * points/point_file.h defines the terms.
 *
 * The holder takes a point at the first full minute after a write, and at times that it is asked for.
 * It looks at the clock before each write, so a point has exactly the writes before its time. All
 * volumes of a machine therefore have points of the same instant, without any agreement.
 *
 * Each replica has its own undo log. The holder announces a point in the stream of writes, and again
 * before the next write, when it knows for how long the point was current.
 *
 * Invariants:
 *   - The mirror takes a point only where its image equals the holder's, so not while it catches up.
 *   - During a rewind no point is taken, because the image is then a mixture of two states.
 *   - While the image has the marker of a rewind, its origin is kept, whatever the managers know. */
#include <string.h>

#include "base/byte_order.h"
#include "node/worker/mirror/points/marker.h"
#include "node/worker/mirror/protocol/impl.h"

#define THINNING_PAUSE_NS (10 * NS_PER_MS)
#define AHEAD_BLOCKS_MAX  32
/* Blank space costs almost nothing to save, so more of it is saved ahead: a multiple of the stream's length. */
#define BLANK_AHEAD_FACTOR      8
#define BLANK_AHEAD_EXTENTS_MAX 8

/* The data of MESSAGE_POINT is the epoch and these flags. */
#define POINT_DATA_LEN 9
enum { POINT_IS_MARKED = 1, POINT_IS_PRESENT = 2 /* the mirror's image has that state */ };

static wall_ns wall_now(const struct replica *r)
{
    return r->cfg.io->wall_time(r->cfg.ctx);
}

/* --- Messages */

static void send_point(struct replica *r, const struct point *p, bool is_present)
{
    uint8_t data[POINT_DATA_LEN];

    if (p == NULL || r->session.protocol < 3)
        return;
    (void)be_put(be_put(data, p->epoch, 8),
                 (p->is_marked ? POINT_IS_MARKED : 0u) | (is_present ? POINT_IS_PRESENT : 0u), 1);
    replica_send(r, (struct message){ MESSAGE_POINT, (uint64_t)p->since, (uint64_t)p->until,
                                      slice_of(data, sizeof(data)) });
}

static void announce(struct replica *r, const struct point *p)
{
    if (is_connected(r))
        send_point(r, p, r->session.stage == STAGE_CAUGHT_UP);
}

void points_send_current(struct replica *r)
{
    if (r->cfg.points != NULL)
        send_point(r, point_log_current(r->cfg.points), r->session.stage == STAGE_CAUGHT_UP);
}

static bool is_named_by(const struct point *p, const struct message *m)
{
    return p != NULL && (uint64_t)p->since == m->at && p->epoch == be_get(m->data.ptr, 8);
}

/* A mirror that connects names its current point. The holder may have ended that point while the
 * mirror was away. Without the answer, the mirror could vouch only for the point's first instant, and
 * would lose days in which the volume was idle. */
bool points_answer_mirror(struct replica *r, const struct message *m)
{
    const struct point_list *all = r->cfg.points == NULL ? NULL : point_log_points(r->cfg.points);

    if (m->data.len != POINT_DATA_LEN)
        return false;
    for (size_t i = 0; all != NULL && i < all->count; i++)
        if (is_named_by(&all->items[i], m))
            r->session.point_of_mirror = all->items[i].number;
    return true;
}

void points_connected(struct replica *r)
{
    const struct point_list *all = r->cfg.points == NULL ? NULL : point_log_points(r->cfg.points);

    for (size_t i = 0; all != NULL && i < all->count; i++)
        if (all->items[i].number == r->session.point_of_mirror)
            send_point(r, &all->items[i], /*is_present=*/false);
}

bool points_message_is_valid(const struct message *m)
{
    return m->data.len == POINT_DATA_LEN && m->at != 0 && m->at <= INT64_MAX &&
           m->value <= INT64_MAX;
}

/* Returns false once the disk has failed. */
bool points_receive(struct replica *r, const struct message *m)
{
    struct point_log *log = r->cfg.points;
    uint8_t flags;

    if (log == NULL || r->points.command.keep == 0)
        return true;
    flags = m->data.ptr[8];
    if (!is_named_by(point_log_current(log), m)) {
        if ((flags & POINT_IS_PRESENT) == 0 ||
            !point_log_take(log, (wall_ns)m->at, be_get(m->data.ptr, 8)))
            return true;
        streams_forget_lengths(r);
    }
    if ((flags & POINT_IS_MARKED) != 0 && !replica_check(r, point_log_mark(log)))
        return false;
    return m->value == 0 || replica_check(r, point_log_end_current(log, (wall_ns)m->value));
}

/* --- Taking points */

static void set_policy(struct replica *r)
{
    const struct points *p = &r->points;
    struct point_policy policy = { .keep = p->command.keep,
                                   .budget = p->command.budget,
                                   .pin = p->command.target,
                                   .is_rewinding = p->command.step == REWIND_WRITING };

    if (p->marker_origin != 0) {
        policy.keep = MAX(policy.keep, 1); /* 0 would drop all points */
        policy.pin = policy.pin == 0 ? p->marker_origin : MIN(policy.pin, p->marker_origin);
        policy.is_rewinding = true;
    }
    point_log_set_policy(r->cfg.points, &policy);
}

/* Reads the image's rewind marker once, before the undo log gets its first policy. The log drops no
 * point until then, so the origin that the marker names cannot be lost. */
static void read_marker(struct replica *r)
{
    struct points *p = &r->points;

    if (!points_await_marker(r))
        return;
    if (r->disk_error == 0 && r->cfg.state.set.size > 0 &&
        point_log_points(r->cfg.points)->count > 0) {
        if (!load_range(r, POOL_BACKGROUND, &p->marker_load, 0, r->cfg.sector_len))
            return;
        if (checksums_read(r, p->marker_load, 0, p->block, r->cfg.sector_len) == 0)
            p->marker_origin = rewind_marker_origin(slice_of(p->block, r->cfg.sector_len));
    }
    load_release(r, &p->marker_load);
    p->has_policy = true;
    set_policy(r);
}

/* Until the marker is read, nothing is written and no point is taken. */
bool points_await_marker(const struct replica *r)
{
    return r->points.has_command && !r->points.has_policy;
}

static void set_marker_origin(struct replica *r, wall_ns origin)
{
    r->points.marker_origin = origin;
    r->points.marker = MARKER_STAYS;
    if (r->points.has_policy)
        set_policy(r);
}

/* Follows a write to the first sector. A marker that is overwritten counts until a later sync has ended,
 * because a loss of power could bring it back. */
static void follow_marker(struct replica *r, struct slice data)
{
    const wall_ns origin = rewind_marker_origin(data);

    if (origin != 0)
        set_marker_origin(r, origin);
    else if (r->points.marker_origin != 0 && r->points.marker == MARKER_STAYS)
        r->points.marker = MARKER_OVERWRITTEN;
}

void points_sync_begins(struct replica *r)
{
    if (r->cfg.points != NULL)
        point_log_image_sync_begins(r->cfg.points);
    if (r->points.marker == MARKER_OVERWRITTEN)
        r->points.marker = MARKER_SYNCING;
}

void points_sync_has_ended(struct replica *r)
{
    if (r->points.marker == MARKER_SYNCING)
        set_marker_origin(r, 0);
    if (r->cfg.points != NULL)
        (void)replica_check(r, point_log_image_synced(r->cfg.points));
}

void points_command(struct replica *r, const struct points_command *command)
{
    struct points *p = &r->points;

    if (r->cfg.points == NULL)
        return;
    if (command->mark_at != p->command.mark_at)
        replica_mark_point(r, command->mark_at);
    /* The result of a rewind gets its point at once. */
    if (p->command.step >= REWIND_MARKING && command->step < REWIND_MARKING)
        p->due_at = 0;
    p->command = *command;
    p->has_command = true;
    if (p->has_policy)
        set_policy(r);
    else
        read_marker(r);
}

/* Requests a marked point at the time `at`. A time that is more than an interval ago is ignored,
 * because this process or an earlier holder has already served that request. */
void replica_mark_point(struct replica *r, wall_ns at)
{
    if (r->cfg.points != NULL && at > wall_now(r) - point_log_interval(r->cfg.points))
        r->points.mark_at = at;
}

/* A new holder does not know when its image was last written, so it assumes that this was just
 * now. */
void points_begin(struct replica *r)
{
    if (r->cfg.points == NULL)
        return;
    r->points.due_at = 0;
    r->points.written_at = wall_now(r) - 1;
}

static wall_ns next_full_interval(const struct replica *r, wall_ns time)
{
    const int64_t interval = point_log_interval(r->cfg.points);

    return (time / interval + 1) * interval;
}

/* Makes the present state a point, which is valid from `time` on unless a write has come later. */
static void take(struct replica *r, wall_ns time, wall_ns now, bool marks)
{
    struct point_log *log = r->cfg.points;
    const struct point *current = point_log_current(log);

    /* A current point is announced again each minute, since the mirror may have had no room for it. */
    r->points.due_at = next_full_interval(r, now);
    if (current == NULL) {
        if (!point_log_take(log, MAX(time, r->points.written_at + 1), r->cfg.state.set.epoch))
            return;
        streams_forget_lengths(r);
    }
    if ((!marks || replica_check(r, point_log_mark(log))) && r->cfg.io->can_send(r->cfg.ctx))
        announce(r, point_log_current(log));
}

static void take_due_points(struct replica *r, wall_ns now)
{
    struct points *p = &r->points;
    const bool is_mark_due = p->mark_at != 0 && now >= p->mark_at;

    if (!p->has_policy || p->command.keep == 0 || p->command.step == REWIND_WRITING ||
        (p->marker_origin != 0 && p->command.step != REWIND_MARKING))
        return;
    /* The clock was set back. Without this, no point would be taken until it has caught up. */
    if (p->due_at > next_full_interval(r, now)) {
        p->due_at = next_full_interval(r, now);
        p->written_at = now - 1;
    }
    /* A rewind first takes a point of the present state, its origin, to which it returns if it
     * fails. No further point may be taken, even if the repair of a damaged sector writes to the
     * image, because rewind_copy() rewinds only while the origin is the newest point. */
    if (p->command.step == REWIND_MARKING && p->has_taken_origin)
        return;
    p->has_taken_origin = p->command.step == REWIND_MARKING;
    if (p->has_taken_origin)
        take(r, 0, now, /*marks=*/true);
    else if (now >= p->due_at)
        take(r, is_mark_due ? MIN(p->due_at, p->mark_at) : p->due_at, now, is_mark_due);
    else if (is_mark_due)
        take(r, p->mark_at, now, /*marks=*/true);
    if (is_mark_due)
        p->mark_at = 0;
}

void points_step(struct replica *r)
{
    wall_ns now;
    int rc;

    if (r->cfg.points == NULL || r->disk_error < 0 || r->is_closing)
        return;
    read_marker(r);
    now = wall_now(r);
    if (r->is_serving)
        take_due_points(r, now);
    rc = point_log_step(r->cfg.points, now);
    if (replica_check(r, rc) && rc > 0)
        replica_wake_at(r, r->now + THINNING_PAUSE_NS);
}

/* Takes the point that must come before the holder's next write, if one is due. Returns the time of that write. */
wall_ns points_take_due(struct replica *r)
{
    wall_ns now;

    if (r->cfg.points == NULL)
        return 0;
    now = wall_now(r);
    take_due_points(r, now);
    return now;
}

/* The holder is about to write. Returns false once the disk has failed. */
bool points_note_write(struct replica *r, wall_ns now)
{
    const struct point *current;
    struct point ended;

    if (r->cfg.points == NULL)
        return true;
    r->points.written_at = now;
    current = point_log_current(r->cfg.points);
    if (current == NULL)
        return r->disk_error == 0;
    ended = *current;
    ended.until = MAX(now, ended.since);
    r->points.due_at = next_full_interval(r, now);
    announce(r, &ended);
    return replica_check(r, point_log_end_current(r->cfg.points, ended.until));
}

/* --- Saving what a write replaces */

/* Saves the sectors of one block from `offset` on that have no record yet. `next` is their new content,
 * or NULL if they are saved ahead of any write. Returns whether any sector needed a record. */
static bool save_in_block(struct replica *r, const struct buffer *load, uint64_t offset, size_t len,
                          const uint8_t *next)
{
    const size_t sector_len = r->cfg.sector_len;
    uint64_t unsaved = point_log_unsaved(r->cfg.points, offset / sector_len, len / sector_len);
    uint64_t damaged;

    if (unsaved == 0)
        return false;
    damaged = checksums_read(r, load, offset, r->points.block, len);
    /* A damaged sector is saved as a tombstone, so that no rewind turns the damage into data. It
     * gets no record if it is only being saved ahead of a write, or if this write repairs it: a
     * repair restores the very content that the points need. */
    for (size_t i = 0; i < len / sector_len; i++)
        if ((damaged >> i & 1) != 0 &&
            (next == NULL || checksums_confirm(r, offset + i * sector_len, next + i * sector_len)))
            unsaved &= ~(UINT64_C(1) << i);
    if (r->disk_error == 0)
        (void)replica_check(
            r, point_log_save(r->cfg.points, offset / sector_len, unsaved, r->points.block));
    return true;
}

static bool save_range(struct replica *r, const struct buffer *load, uint64_t offset, uint64_t len,
                       const uint8_t *next)
{
    bool has_saved = false;

    for (uint64_t at = 0, part; at < len && r->disk_error == 0; at += part) {
        part = MIN(len - at, block_len(r) - (offset + at) % block_len(r));
        if (save_in_block(r, load, offset + at, part, next == NULL ? NULL : next + at))
            has_saved = true;
    }
    return has_saved;
}

/* Returns how much of the range one record may have. That is half of what the format allows, because FUSE would split the
 * write of a longer record in the middle of a sector, when a rewind copies it from memory that is not aligned. */
static size_t first_record_len(const struct replica *r, uint64_t offset, uint64_t len)
{
    const size_t record_len = POINT_RECORD_SECTORS / 2 * r->cfg.sector_len;

    return MIN(len, record_len - offset % record_len);
}

/* Returns the offset of the range's first sector that has no record yet, or the range's end. */
static uint64_t first_unsaved(const struct replica *r, uint64_t offset, uint64_t end)
{
    const size_t sector_len = r->cfg.sector_len;

    for (size_t part; offset < end; offset += part) {
        uint64_t unsaved;

        part = first_record_len(r, offset, end - offset);
        unsaved = point_log_unsaved(r->cfg.points, offset / sector_len, part / sector_len);
        if (unsaved != 0)
            return offset + (uint64_t)__builtin_ctzll(unsaved) * sector_len;
    }
    return end;
}

/* One sector in 2^32 has the checksum of zeros by chance. So at least a block must be blank, which data never is. */
static bool is_surely_blank(struct replica *r, uint64_t offset, uint64_t end)
{
    const uint64_t len = MAX(end - offset, block_len(r));

    return replica_covers(r, offset, len) && checksums_are_blank(r, offset, len);
}

/* Saves a blank range as zeros, without reading it. */
static void save_blanks(struct replica *r, uint64_t offset, uint64_t end)
{
    const size_t sector_len = r->cfg.sector_len;

    for (size_t part; offset < end && r->disk_error == 0; offset += part) {
        part = first_record_len(r, offset, end - offset);
        (void)replica_check(r, point_log_save(r->cfg.points, offset / sector_len,
                                              point_log_unsaved(r->cfg.points, offset / sector_len,
                                                                part / sector_len),
                                              NULL));
    }
}

static void save_blanks_ahead(struct replica *r, uint64_t offset, uint64_t stream_len)
{
    const uint64_t len =
        MIN(BLANK_AHEAD_FACTOR * stream_len, BLANK_AHEAD_EXTENTS_MAX * extent_len(r));
    const uint64_t end = MIN(offset + len, r->cfg.state.set.size);

    for (size_t part; offset < end; offset += part) {
        part = first_record_len(r, offset, end - offset);
        if (!checksums_are_cached(r, offset, part) || !is_surely_blank(r, offset, offset + part))
            return;
        save_blanks(r, offset, offset + part);
    }
}

static bool has_points(const struct replica *r)
{
    return r->cfg.points != NULL && point_log_points(r->cfg.points)->count > 0;
}

/* Loads what a write replaces, unless that is saved already or blank. A new record makes the write wait for a sync of
 * the points. A database's log would pay that at every commit, so the sectors ahead of a sequential write are saved
 * with it. */
enum readiness points_prepare(struct replica *r, struct entry *e)
{
    const uint64_t offset = e->message.at, end = offset + e->message.data.len;
    const uint64_t ahead_max = MIN(AHEAD_BLOCKS_MAX * block_len(r), r->cfg.queue_len / 2);
    const uint64_t ahead = MIN(MIN(e->stream_len, ahead_max), r->cfg.state.set.size - end);
    uint64_t from;

    if (e->load != NULL)
        return entry_load(r, e, e->load->offset, e->load->len);
    from = has_points(r) ? first_unsaved(r, offset, end) : end;
    if (from == end || is_surely_blank(r, from, end))
        return READY;
    return entry_load(r, e, offset, end + ahead - offset);
}

/* For a write that points_prepare() has just found ready. Returns false once the disk has failed. */
bool points_save(struct replica *r, const struct entry *e)
{
    const struct slice data = e->message.data;
    const uint64_t offset = e->message.at, end = offset + data.len;
    uint64_t from;

    if (r->cfg.points != NULL && offset == 0)
        follow_marker(r, data);
    if (!has_points(r))
        return true;
    /* End the current point. On the holder, points_note_write() has already ended it, with the
     * exact time. */
    if (!replica_check(r, point_log_end_current(r->cfg.points, 0)))
        return false;
    if (e->load == NULL && (from = first_unsaved(r, offset, end)) < end) {
        save_blanks(r, from, end);
        save_blanks_ahead(r, end, e->stream_len);
    } else if (e->load != NULL && save_range(r, e->load, offset, data.len, data.ptr) &&
               e->stream_len > 0) {
        (void)save_range(r, e->load, end, e->load->offset + e->load->len - end, NULL);
    }
    return r->disk_error == 0;
}

/* --- The status */

struct points_status points_status(const struct replica *r)
{
    const struct points_command *command = &r->points.command;
    const struct point *current, *target;
    struct points_status s = { 0 };
    const struct point_list *all;

    if (r->cfg.points == NULL)
        return s;
    all = point_log_points(r->cfg.points);
    current = point_log_current(r->cfg.points);
    for (size_t i = 0; i < all->count && s.oldest == 0; i++)
        s.oldest = all->items[i].is_confirmed ? all->items[i].since : 0;
    if (command->step == REWIND_NONE)
        return s;
    s.current = current != NULL && current->is_confirmed ? current->since : 0;
    s.has_origin = points_find(all, command->origin) != NULL;
    target = points_find(all, command->target);
    s.has_target = target != NULL;
    for (; command->step == REWIND_CHECKING && target != NULL && target < all->items + all->count;
         target++)
        s.rewind_len = MIN(s.rewind_len + target->len, r->cfg.state.set.size);
    return s;
}
