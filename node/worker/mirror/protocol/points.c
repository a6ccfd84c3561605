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

bool points_receive(struct replica *r, const struct message *m)
{
    struct point_log *log = r->cfg.points;
    uint8_t flags;

    if (m->data.len != POINT_DATA_LEN || m->at == 0 || m->at > INT64_MAX || m->value > INT64_MAX)
        return false;
    if (log == NULL || r->points.command.keep == 0)
        return true;
    flags = m->data.ptr[8];
    if (!is_named_by(point_log_current(log), m) &&
        ((flags & POINT_IS_PRESENT) == 0 ||
         !point_log_take(log, (wall_ns)m->at, be_get(m->data.ptr, 8))))
        return true;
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

    if (p->has_policy)
        return;
    p->has_policy = true;
    if (r->disk_error == 0 && r->cfg.state.set.size > 0 &&
        point_log_points(r->cfg.points)->count > 0 &&
        checksums_read(r, 0, p->block, r->cfg.sector_len) == 0)
        p->marker_origin = rewind_marker_origin(slice_of(p->block, r->cfg.sector_len));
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
    if (r->points.marker == MARKER_OVERWRITTEN)
        r->points.marker = MARKER_SYNCING;
}

void points_sync_has_ended(struct replica *r)
{
    if (r->points.marker == MARKER_SYNCING)
        set_marker_origin(r, 0);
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
    read_marker(r);
    set_policy(r);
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
        memset(r->points.streams, 0, sizeof(r->points.streams));
    }
    if ((!marks || replica_check(r, point_log_mark(log))) && r->cfg.io->can_send(r->cfg.ctx))
        announce(r, point_log_current(log));
}

static void take_due_points(struct replica *r, wall_ns now)
{
    struct points *p = &r->points;
    const bool is_mark_due = p->mark_at != 0 && now >= p->mark_at;

    if (p->command.keep == 0 || p->command.step == REWIND_WRITING ||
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
    now = wall_now(r);
    if (r->is_serving)
        take_due_points(r, now);
    rc = point_log_step(r->cfg.points, now);
    if (replica_check(r, rc) && rc > 0)
        replica_wake_at(r, r->now + THINNING_PAUSE_NS);
}

/* The holder is about to write. Returns false once the disk has failed. */
bool points_note_write(struct replica *r)
{
    const struct point *current;
    struct point ended;
    wall_ns now;

    if (r->cfg.points == NULL)
        return true;
    now = wall_now(r);
    take_due_points(r, now);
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
static bool save_in_block(struct replica *r, uint64_t offset, size_t len, const uint8_t *next)
{
    const size_t sector_len = r->cfg.sector_len;
    uint64_t unsaved = point_log_unsaved(r->cfg.points, offset / sector_len, len / sector_len);
    uint64_t damaged;

    if (unsaved == 0)
        return false;
    damaged = checksums_read(r, offset, r->points.block, len);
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

static bool save_range(struct replica *r, uint64_t offset, uint64_t len, const uint8_t *next)
{
    bool has_saved = false;

    for (uint64_t at = 0, part; at < len && r->disk_error == 0; at += part) {
        part = MIN(len - at, block_len(r) - (offset + at) % block_len(r));
        if (save_in_block(r, offset + at, part, next == NULL ? NULL : next + at))
            has_saved = true;
    }
    return has_saved;
}

/* Tracks streams of sequential writes. Returns the length of the stream that this write continues,
 * or 0 if it starts a new stream. */
static uint64_t follow_stream(struct points *p, uint64_t offset, size_t len)
{
    struct write_stream *shortest = p->streams;

    for (struct write_stream *s = p->streams; s < p->streams + ARRAY_LEN(p->streams); s++) {
        if (s->len > 0 && offset <= s->end && s->end <= offset + len) {
            const uint64_t before = s->len;

            s->len += offset + len - s->end;
            s->end = offset + len;
            return before;
        }
        shortest = s->len < shortest->len ? s : shortest;
    }
    *shortest = (struct write_stream){ .end = offset + len, .len = len };
    return 0;
}

/* A new record costs the next flush a second sync. A database's log would pay that at every commit,
 * so the sectors ahead of a sequential write are saved with it. Returns false once the disk has failed. */
bool points_save(struct replica *r, uint64_t offset, struct slice data)
{
    const uint64_t end = offset + data.len;
    uint64_t ahead;

    if (r->cfg.points != NULL && offset == 0)
        follow_marker(r, data);
    if (r->cfg.points == NULL || point_log_points(r->cfg.points)->count == 0)
        return true;
    /* End the current point. On the holder, points_note_write() has already ended it, with the
     * exact time. */
    if (!replica_check(r, point_log_end_current(r->cfg.points, 0)))
        return false;
    ahead = follow_stream(&r->points, offset, data.len);
    ahead = MIN(ahead, AHEAD_BLOCKS_MAX * block_len(r));
    if (save_range(r, offset, data.len, data.ptr))
        (void)save_range(r, end, MIN(ahead, r->cfg.state.set.size - end), NULL);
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
