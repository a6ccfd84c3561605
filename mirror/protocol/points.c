/* Decides when the holder takes a rewind point (saves the volume's state), and tells the mirror to
 * do the same. See points/point_file.h for the terms.
 *
 * The holder takes a rewind point at the first full minute after a write, and at any requested
 * time. Before each write, it first takes any point that is due. A point therefore contains exactly
 * the writes made before its timestamp. All volumes of a machine use the same clock, so their
 * points show the same instant without any coordination.
 *
 * The holder and the mirror each store their points in an undo log, which keeps overwritten data. A
 * new point is "current": it equals the volume's disk image. The next write "ends" it. The holder
 * announces both the taking and the end of each point to the mirror, in order with the writes.
 *
 * Invariants:
 *   - The mirror takes a point only when its disk image equals the holder's, so it takes none while
 *     it catches up.
 *   - No point is taken while a rewind, restore or adoption writes to the disk image, because the
 *     data is then a mixture of two states.
 *   - The state before a rewind is saved as the "undo point". An unfinished rewind leaves a marker
 *     in the disk image. While the marker is there, the undo point is kept, even if the managers do
 *     not know of the rewind. */
#include <string.h>

#include "base/byte_order.h"
#include "base/previous/mirror_protocols.h"
#include "mirror/points/marker.h"
#include "mirror/points/transfer.h"
#include "mirror/protocol/impl.h"

#define BACKGROUND_PAUSE_NS (10 * NS_PER_MS)
/* The longest that the holder delays a requested rewind point. The managers request a time a few
 * seconds ahead, and the holder waits for its own clock to get there. The limit matters if that
 * clock is far behind. */
#define MARK_WAIT_NS (15 * NS_PER_S)
/* Rewind points get their timestamps from a separate clock. When the wall clock jumps, Shoal
 * normally waits before it adjusts the separate clock, in case the wall clock jumps back. The wait
 * lasts at most this many intervals between rewind points (normally one minute each). See
 * point_clock_has_lasting_step(). */
#define CLOCK_PATIENCE 5

/* The data of MESSAGE_POINT is the epoch and these flags. */
#define POINT_DATA_LEN  9
#define REDATE_DATA_LEN 8
enum {
    POINT_IS_MARKED = 1,
    /* The announced rewind point equals the present contents of the mirror's disk image. */
    POINT_IS_PRESENT = 2,
    POINT_IS_FOR_JOB = 4,
    POINT_IS_FOR_REWIND = 8,
};

/* --- Messages */

static void send_point(struct replica *r, struct session *s, const struct point *p, bool is_present)
{
    static const unsigned of_purpose[] = {
        [POINT_FOR_JOB] = POINT_IS_FOR_JOB, [POINT_FOR_REWIND] = POINT_IS_FOR_REWIND
    };
    uint8_t data[POINT_DATA_LEN];

    if (p == NULL || previous_mirror_lacks_points(s->protocol))
        return;
    (void)be_put(be_put(data, p->epoch, 8),
                 (p->is_marked ? POINT_IS_MARKED | of_purpose[p->purpose] : 0u) |
                     (is_present ? POINT_IS_PRESENT : 0u),
                 1);
    session_send(r, s,
                 (struct message){ MESSAGE_POINT, (uint64_t)p->since, (uint64_t)p->until,
                                   slice_of(data, sizeof(data)) });
}

/* A point that is repeated each minute may be left out on a connection that is full. */
static void announce(struct replica *r, const struct point *p, bool is_optional)
{
    for (enum replica_link link = 0; link < LINK_COUNT; link++) {
        struct session *s = session_of(r, link);

        if (session_is_open(s) && (!is_optional || session_can_send(r, s)))
            send_point(r, s, p, s->stage == STAGE_CAUGHT_UP);
    }
}

void points_send_current(struct replica *r, struct session *s)
{
    if (r->cfg.points == NULL)
        return;
    if (!replica_is_holder(r))
        point_log_set_absent(r->cfg.points, true);
    send_point(r, s, point_log_current(r->cfg.points), s->stage == STAGE_CAUGHT_UP);
}

static bool is_named_by(const struct point *p, const struct message *m)
{
    return p != NULL && (uint64_t)p->since == m->at && p->epoch == be_get(m->data.ptr, 8);
}

/* Handles the message `m`, in which a connecting mirror tells the holder which rewind point matches
 * the mirror's present data. The holder remembers that rewind point. Returns false if `m` is
 * malformed.
 *
 * A rewind point covers the whole period up to the next write. For example, one from Monday also
 * covers Thursday if the next write comes on Friday. The mirror may have been offline for that
 * write, so points_connected() tells it when the period ended. */
bool points_answer_mirror(struct replica *r, struct session *s, const struct message *m)
{
    const struct point_list *all = r->cfg.points == NULL ? NULL : point_log_points(r->cfg.points);

    if (m->data.len != POINT_DATA_LEN)
        return false;
    for (size_t i = 0; all != NULL && i < all->count; i++)
        if (is_named_by(&all->items[i], m))
            s->point_of_mirror = all->items[i].number;
    return true;
}

void points_connected(struct replica *r, struct session *s)
{
    const struct point_list *all = r->cfg.points == NULL ? NULL : point_log_points(r->cfg.points);

    for (size_t i = 0; all != NULL && i < all->count; i++)
        if (all->items[i].number == s->point_of_mirror)
            send_point(r, s, &all->items[i], /*is_present=*/false);
}

bool points_message_is_valid(const struct message *m)
{
    return m->at != 0 && m->at <= INT64_MAX &&
           (m->kind == MESSAGE_REDATE ? m->data.len == REDATE_DATA_LEN
                                      : m->data.len == POINT_DATA_LEN && m->value <= INT64_MAX);
}

static bool receive_redate(struct replica *r, const struct message *m)
{
    const struct point *p = point_log_find_name(
        r->cfg.points, (struct point_name){ (wall_ns)m->at, be_get(m->data.ptr, 8) });

    return p == NULL ||
           replica_check(r, point_log_redate(r->cfg.points, p->number, (int64_t)m->value));
}

static bool receive_mark(struct replica *r, uint8_t flags)
{
    /* The managers send a request for a rewind point to both nodes, and the holder has now carried
     * it out. Clear the request on this mirror, so that it is not repeated after a takeover. */
    if (r->points.of_managers.at <= r->points.clock.now + (int64_t)NS_PER_S)
        r->points.of_managers.at = 0;
    return replica_check(
        r, point_log_mark(r->cfg.points, (flags & POINT_IS_FOR_REWIND) != 0 ? POINT_FOR_REWIND
                                         : (flags & POINT_IS_FOR_JOB) != 0  ? POINT_FOR_JOB
                                                                            : POINT_FOR_DEPLOY));
}

/* Updates the mirror's rewind points according to a message from the holder. The message either
 * announces a rewind point (MESSAGE_POINT) or corrects the timestamp of one (MESSAGE_REDATE).
 * Returns false if the disk has failed. */
bool points_receive(struct replica *r, const struct message *m)
{
    struct point_log *log = r->cfg.points;
    uint8_t flags;

    if (log == NULL || r->points.command.keep == 0)
        return true;
    if (m->kind == MESSAGE_REDATE)
        return receive_redate(r, m);
    flags = m->data.ptr[8];
    if (!is_named_by(point_log_current(log), m)) {
        if ((flags & POINT_IS_PRESENT) == 0 ||
            !point_log_take(log, (wall_ns)m->at, be_get(m->data.ptr, 8), r->now))
            return true;
        streams_forget_lengths(r);
    }
    if ((flags & POINT_IS_PRESENT) != 0)
        point_log_set_absent(log, false);
    if ((flags & POINT_IS_MARKED) != 0 && !receive_mark(r, flags))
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
                                   .is_rewinding = p->command.step == REWIND_WRITING,
                                   .packs = p->command.packs,
                                   .volume_size = p->volume_size };

    if (p->marker_undo_point != 0) {
        policy.keep = MAX(policy.keep, 1); /* 0 would drop all points */
        policy.pin = policy.pin == 0 ? p->marker_undo_point : MIN(policy.pin, p->marker_undo_point);
        policy.is_rewinding = true;
    }
    point_log_set_policy(r->cfg.points, &policy);
}

/* Checks once whether a rewind was left unfinished. Such a rewind leaves a marker in the first
 * sector of the disk image. The marker names the rewind point needed to undo the rewind. That point
 * must not be deleted, so the deletion of old points starts only after this check. */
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
            p->marker_undo_point = rewind_marker_undo_point(slice_of(p->block, r->cfg.sector_len));
    }
    load_release(r, &p->marker_load);
    p->has_policy = true;
    set_policy(r);
}

/* Returns whether read_marker() still has to check the disk image for an unfinished rewind. Writes
 * and new rewind points must wait for that check. */
bool points_await_marker(const struct replica *r)
{
    return r->points.has_command && !r->points.has_policy;
}

static void set_marker_undo_point(struct replica *r, wall_ns undo_point)
{
    r->points.marker_undo_point = undo_point;
    r->points.marker = MARKER_STAYS;
    if (r->points.has_policy)
        set_policy(r);
}

/* Inspects a write to the disk image's first sector, where a rewind keeps a marker until it has
 * finished. Records whether the write sets or removes the marker. A removal counts only after a
 * later sync, because a power loss could undo an unsynced write. */
void points_follow_marker(struct replica *r, struct slice data)
{
    const wall_ns undo_point = rewind_marker_undo_point(data);

    if (undo_point != 0)
        set_marker_undo_point(r, undo_point);
    else if (r->points.marker_undo_point != 0 && r->points.marker == MARKER_STAYS)
        r->points.marker = MARKER_OVERWRITTEN;
    if (rewind_marker_has_no_undo(data))
        (void)replica_check(r, point_log_forgo_after(r->cfg.points, undo_point));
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
        set_marker_undo_point(r, 0);
    if (r->cfg.points != NULL)
        (void)replica_check(r, point_log_image_synced(r->cfg.points));
}

void points_command(struct replica *r, const struct mirror_command *command)
{
    const struct points_command *wanted = &command->points;
    struct points *p = &r->points;

    if (r->cfg.points == NULL)
        return;
    if (wanted->mark_at != p->command.mark_at)
        p->of_managers = (struct mark_request){ .at = wanted->mark_at,
                                                .purpose = wanted->is_mark_minor ? POINT_FOR_JOB
                                                                                 : POINT_FOR_DEPLOY,
                                                .may_be_served = !p->has_command };
    /* When the data has been replaced, save the result as a new rewind point at once. */
    if ((p->command.step >= REWIND_MARKING && wanted->step < REWIND_MARKING) ||
        (p->command.is_replaced && !wanted->is_replaced))
        p->due_at = 0;
    p->command = *wanted;
    p->volume_size = MAX(command->set.size, r->cfg.state.set.size);
    p->has_command = true;
    if (p->has_policy)
        set_policy(r);
    else
        read_marker(r);
}

void replica_mark_point(struct replica *r, wall_ns at)
{
    r->points.of_node = (struct mark_request){ .at = at, .purpose = POINT_FOR_JOB };
    r->points.follows_wall_clock = true;
}

/* The former holder may have served the managers' request, and been lost before it told them. This
 * copy then has the point, and confirms it instead. */
static void inherit_mark(struct replica *r)
{
    const struct point_list *all = point_log_points(r->cfg.points);
    struct points *p = &r->points;
    const wall_ns at = p->command.mark_at;

    if (at == 0 || p->of_managers.at != 0 || p->served.at == at)
        return;
    for (size_t i = 0; i < all->count; i++) {
        const struct point *each = &all->items[i];

        if (each->is_marked && (each->until == 0 || each->until >= at))
            p->served = (struct served_mark){ .at = at,
                                              .time = MAX(at, each->since),
                                              .point = each->number };
    }
}

void points_begin(struct replica *r)
{
    r->points.is_beginning = true;
    r->points.unstored.since = 0;
    if (r->cfg.points == NULL)
        return;
    inherit_mark(r);
    point_log_leave_gap(r->cfg.points); /* the former holder's last points may not have arrived */
}

static wall_ns next_full_interval(const struct replica *r, wall_ns time)
{
    const int64_t interval = point_log_interval(r->cfg.points);

    return (time / interval + 1) * interval;
}

/* A spare can fetch the mirror's points only from one that both have, even if the holder's disk is too full for it. */
static void announce_unstored(struct replica *r, wall_ns since)
{
    if (r->spare.session.stage != STAGE_CAUGHT_UP)
        return;
    if (r->points.unstored.since == 0)
        r->points.unstored = (struct point){ .since = since, .epoch = r->cfg.state.set.epoch };
    announce(r, &r->points.unstored, /*is_optional=*/false);
}

/* Saves the volume's present state as a rewind point, and announces it to the mirror. If nothing
 * was written since the newest point, that point is reused. A new point gets the timestamp `time`,
 * or the time just after the last write if that is later.
 *
 * Timestamps must be unique, but setting the clock back can repeat a time. To keep them distinct,
 * one nanosecond is subtracted from `time` for each backward jump so far (`steps_back`). */
static void take(struct replica *r, wall_ns time, const enum point_purpose *purpose)
{
    struct point_log *log = r->cfg.points;
    struct points *p = &r->points;

    /* Schedule another call of this function for the next full minute. If nothing is written
     * meanwhile, that call announces the same rewind point again. Repeating the announcement helps
     * a mirror that had no room for the point the first time. */
    p->due_at = next_full_interval(r, p->clock.now);
    if (point_log_current(log) == NULL) {
        const wall_ns since = p->unstored.since != 0 ? p->unstored.since
                                                     : MAX(time - p->steps_back, p->written_at + 1);

        if (!point_log_take(log, since, r->cfg.state.set.epoch, r->now)) {
            announce_unstored(r, since);
            return;
        }
        p->unstored.since = 0;
        streams_forget_lengths(r);
    }
    if (purpose == NULL || replica_check(r, point_log_mark(log, *purpose)))
        announce(r, point_log_current(log), /*is_optional=*/true);
}

static bool may_take_points(const struct replica *r)
{
    const struct points *p = &r->points;

    return p->has_policy && p->command.keep != 0 && p->command.step != REWIND_WRITING &&
           !p->command.is_replaced &&
           (p->marker_undo_point == 0 || p->command.step == REWIND_MARKING);
}

static bool is_mark_due(const struct replica *r, const struct mark_request *m)
{
    return m->at != 0 && m->deadline != 0 &&
           (r->points.clock.now >= m->at || r->now >= m->deadline);
}

static void serve_mark(struct replica *r, struct mark_request *m)
{
    const wall_ns time = MIN(m->at, r->points.clock.now);
    const struct point *current;

    take(r, MIN(time, r->points.due_at), &m->purpose);
    current = point_log_current(r->cfg.points);
    if (m == &r->points.of_managers)
        r->points.served =
            (struct served_mark){ .at = m->at,
                                  .time = current == NULL ? 0 : MAX(time, current->since),
                                  .point = current == NULL ? 0 : current->number };
    m->at = 0;
}

static void take_due_points(struct replica *r)
{
    struct points *p = &r->points;

    if (!may_take_points(r))
        return;
    /* A rewind begins by saving the present state as the "undo point", which is restored on
     * failure. Save it only once, because rewind_copy() requires the undo point to be the newest
     * point. A second take() would add a newer one if the data had changed meanwhile, as it can
     * when a bad sector is repaired. */
    if (p->command.step == REWIND_MARKING) {
        if (!p->has_taken_undo_point) {
            take(r, 0, &(enum point_purpose){ POINT_FOR_REWIND });
            p->lacks_undo_point = point_log_current(r->cfg.points) == NULL && r->disk_error == 0;
        }
        p->has_taken_undo_point = true;
        return;
    }
    p->has_taken_undo_point = p->lacks_undo_point = false;
    if (is_mark_due(r, &p->of_managers))
        serve_mark(r, &p->of_managers);
    if (is_mark_due(r, &p->of_node))
        serve_mark(r, &p->of_node);
    if (p->clock.now >= p->due_at)
        take(r, p->due_at, NULL);
}

/* Saves the volume's present state as a rewind point, and announces it to the mirror. Does nothing
 * if rewind points are disabled, if the data is being replaced, or if read_marker() has yet to check
 * for an unfinished rewind. */
void points_take_now(struct replica *r)
{
    if (may_take_points(r) && r->points.command.step != REWIND_MARKING)
        take(r, 0, NULL);
}

/* --- The clock */

/* Gives a request for a rewind point a deadline, if it has none yet; see MARK_WAIT_NS. Discards the
 * request in two cases:
 *   - The deadline passed more than one interval (normally a minute) ago.
 *   - The request came with the managers' first command after a restart, and asks for a time at
 *     least one interval ago. It was presumably carried out before the restart. */
static void watch_mark(struct replica *r, struct mark_request *m)
{
    const int64_t interval = point_log_interval(r->cfg.points);

    if (m->deadline == 0)
        m->deadline = r->now + MARK_WAIT_NS;
    if ((m->may_be_served && m->at <= r->points.clock.now - interval) ||
        r->now > m->deadline + (mono_ns)interval)
        m->at = 0;
    m->may_be_served = false;
}

/* Corrects the timestamps of rewind points after the wall clock has jumped to a wrong time and
 * back. `step` is the size of the second jump. The rewind points saved between the two jumps are
 * shifted by that amount, but only if they belong to the current epoch (this node's term as the
 * holder). */
static void redate(struct replica *r, int64_t step)
{
    const struct point_list *all = point_log_points(r->cfg.points);

    for (const struct point *p = all->items; p < all->items + all->count && r->disk_error == 0;
         p++) {
        uint8_t epoch[REDATE_DATA_LEN];

        if (p->number < r->points.first_after_step || p->epoch != r->cfg.state.set.epoch)
            continue;
        (void)be_put(epoch, p->epoch, sizeof(epoch));
        for (enum replica_link link = 0; link < LINK_COUNT; link++) {
            struct session *s = session_of(r, link);

            if (session_is_open(s) && past_is_exchanged(r, s))
                session_send(r, s,
                             (struct message){ MESSAGE_REDATE, (uint64_t)p->since, (uint64_t)step,
                                               slice_of(epoch, sizeof(epoch)) });
        }
        (void)replica_check(r, point_log_redate(r->cfg.points, p->number, step));
    }
}

/* Adjusts the clock that timestamps rewind points, so that it matches the wall clock again after
 * the wall clock has jumped. The newest rewind point normally covers the period up to the next
 * write. That period is ended first, so that it does not span the jump. */
static void follow_step(struct replica *r)
{
    const struct point_list *all = point_log_points(r->cfg.points);
    struct points *p = &r->points;
    const wall_ns before = p->clock.now;

    if (r->is_serving && !points_note_write(r, before))
        return;
    if (point_clock_follow(&p->clock, r->now) && r->is_serving && p->first_after_step != 0)
        redate(r, p->clock.now - before);
    p->first_after_step = all->count == 0 ? 1 : all->items[all->count - 1].number + 1;
    p->steps_back += p->clock.now < before;
    p->written_at = p->clock.now - 1;
    p->due_at = 0;
}

/* Advances the clock that timestamps rewind points. During a rewind, this clock ignores jumps of
 * the wall clock, because adjusting to a jump can change existing timestamps. Those timestamps must
 * stay fixed: a rewind first saves the present state, and later finds that state by its
 * timestamp. */
static void read_clock(struct replica *r)
{
    struct points *p = &r->points;
    const mono_ns patience = CLOCK_PATIENCE * (mono_ns)point_log_interval(r->cfg.points);

    point_clock_advance(&p->clock, r->cfg.io->wall_time(r->cfg.ctx), r->now);
    /* A rewind point's timestamp must be later than the last write. A new holder does not know when
     * the volume was last written, so it assumes the latest possible time: just now. */
    if (p->is_beginning) {
        p->written_at = p->clock.now - 1;
        p->due_at = 0;
        p->first_after_step = 0;
    }
    if (point_clock_has_lasting_step(&p->clock, r->now, p->follows_wall_clock ? 0 : patience) &&
        p->command.step == REWIND_NONE && p->marker_undo_point == 0 && r->disk_error == 0)
        follow_step(r);
    p->is_beginning = p->follows_wall_clock = false;
}

/* --- Steps */

void points_step(struct replica *r)
{
    int rc;

    if (r->cfg.points == NULL)
        return;
    read_clock(r);
    if (r->disk_error < 0 || r->is_closing)
        return;
    read_marker(r);
    watch_mark(r, &r->points.of_managers);
    watch_mark(r, &r->points.of_node);
    if (r->is_serving)
        take_due_points(r);
    rc = point_log_step(r->cfg.points, r->now);
    if (replica_check(r, rc) && rc > 0)
        replica_wake_at(r,
                        r->now + (point_log_is_learning(r->cfg.points) ? 1 : BACKGROUND_PAUSE_NS));
}

/* Saves any rewind point that is due. The holder calls this before each write, to keep the write
 * out of that rewind point. Returns the timestamp for the write. */
wall_ns points_take_due(struct replica *r)
{
    if (r->cfg.points != NULL)
        take_due_points(r);
    return r->points.clock.now;
}

/* Records that the holder is about to write to the volume. The first write after a rewind point
 * ends the period that the point covers. Returns false if the disk has failed. */
bool points_note_write(struct replica *r, wall_ns now)
{
    const struct point *current;
    struct point ended;

    if (r->cfg.points == NULL)
        return true;
    r->points.written_at = now;
    current =
        r->points.unstored.since != 0 ? &r->points.unstored : point_log_current(r->cfg.points);
    if (current == NULL)
        return r->disk_error == 0;
    ended = *current;
    r->points.unstored.since = 0;
    ended.until = MAX(now, ended.since);
    r->points.due_at = next_full_interval(r, now);
    announce(r, &ended, /*is_optional=*/false);
    return replica_check(r, point_log_end_current(r->cfg.points, ended.until));
}

/* --- The status */

/* Rounds `n` down, keeping its five most significant bits. Rounded values make the status change
 * less often, and each change must be sent to the managers. */
static uint64_t rounded(uint64_t n)
{
    const int dropped = n < 32 ? 0 : 59 - __builtin_clzll(n);

    return n >> dropped << dropped;
}

static void describe_mark(const struct replica *r, struct points_status *s)
{
    const struct point_list *all = point_log_points(r->cfg.points);
    const struct served_mark *served = &r->points.served;

    s->confirms_marks = true;
    for (size_t i = all->count; i-- > 0 && !all->items[i].is_confirmed;)
        if (all->items[i].number == served->point)
            return;
    s->mark_served = served->at;
    s->mark_time = all->count == 0 ? 0 : served->time;
}

static void describe_space(const struct replica *r, struct points_status *s)
{
    const struct point_summary summary = point_log_summary(r->cfg.points);

    s->used = rounded(summary.used);
    s->needed = rounded(summary.needed);
    s->reach = summary.reach == r->points.command.keep ? summary.reach
                                                       : (int64_t)rounded((uint64_t)summary.reach);
}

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
    s.lacks_past = past_is_lacking(r);
    s.shortage = past_shortage(r);
    s.fetched = s.lacks_past ? r->session.past.fetched : 0;
    s.damaged = r->points.damaged;
    describe_mark(r, &s);
    describe_space(r, &s);
    if (command->step == REWIND_NONE)
        return s;
    s.current = current != NULL && current->is_confirmed ? current->since : 0;
    s.lacks_room = command->step == REWIND_MARKING && r->points.lacks_undo_point;
    s.has_undo_point = points_find(all, command->undo_point) != NULL;
    target = points_find(all, command->target);
    s.has_target = target != NULL;
    for (; command->step == REWIND_CHECKING && target != NULL && target < all->items + all->count;
         target++)
        s.rewind_len = MIN(s.rewind_len + target->len, r->cfg.state.set.size);
    return s;
}
