/* Maintains a volume's list of marks. A mark is a note on a rewind point. It says why the point was
 * requested (for example, for a deploy), and whether the point was saved. */
#include "node/shared/object/point_marks.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

FIELDS_DEFINE(point_marks, POINT_MARKS_FIELDS);

/* --- The list */

static bool is_pinned(const struct volume_points *p, const struct point_mark *mark)
{
    for (size_t i = 0; i < p->pins.count; i++)
        if (p->pins.items[i].time == marks_holder_time(p, mark->time))
            return true;
    return false;
}

static void remove_mark(struct point_mark_list *all, size_t index)
{
    fields_deinit(&point_mark_type, &all->items[index]);
    memmove(&all->items[index], &all->items[index + 1],
            (--all->count - index) * sizeof(*all->items));
}

static int worth_of(const struct volume_points *p, const struct point_mark *mark)
{
    if (is_pinned(p, mark) || mark->is_replacing)
        return 3;
    if (mark->replaced_at != 0)
        return 2;
    return mark->cause != MARK_BACKUP && mark->cause != MARK_JOB;
}

static void make_room(struct volume_points *p, wall_ns now)
{
    struct point_mark_list *all = &p->marks;
    size_t least = 0;

    while (all->count > 0 && !all->items[0].is_replacing && !is_pinned(p, &all->items[0]) &&
           now - MAX(all->items[0].time, all->items[0].replaced_at) > MAX(p->keep, p->aside.keep))
        remove_mark(all, 0);
    if (all->count < POINT_MARKS_MAX)
        return;
    for (size_t i = 1; i < all->count; i++)
        if (worth_of(p, &all->items[i]) < worth_of(p, &all->items[least]))
            least = i;
    remove_mark(all, least);
}

int marks_add(struct volume_points *p, const struct point_mark *mark)
{
    char name[POINT_MARK_NAME_MAX + 1];
    struct point_mark *added;

    (void)snprintf(name, sizeof(name), "%s", str_or_empty(mark->name));
    make_room(p, mark->time);
    if ((added = LIST_ADD(&p->marks)) == NULL)
        return -ENOMEM;
    *added = *mark;
    added->name = NULL;
    return str_set(&added->name, name);
}

int marks_ask(struct volume_points *p, const struct point_mark *mark)
{
    p->mark_at = mark->time;
    return marks_add(p, mark);
}

void marks_withdraw(struct volume_points *p, const struct point_mark *mark)
{
    for (size_t i = p->marks.count; i-- > 0;)
        if (p->marks.items[i].time == mark->time && p->marks.items[i].cause == mark->cause)
            remove_mark(&p->marks, i);
}

const struct point_mark *marks_find(const struct volume_points *p, wall_ns time)
{
    for (size_t i = p->marks.count; i-- > 0;)
        if (p->marks.items[i].time == time)
            return &p->marks.items[i];
    return NULL;
}

wall_ns marks_holder_time(const struct volume_points *p, wall_ns time)
{
    const struct point_mark *mark = marks_find(p, time);

    return mark != NULL && mark->holder_time != 0 ? mark->holder_time : time;
}

const struct point_mark *marks_find_replacement(const struct volume_points *p, wall_ns time)
{
    for (size_t i = 0; i < p->marks.count; i++) {
        const struct point_mark *mark = &p->marks.items[i];

        if (mark->time < time && (mark->is_replacing || time < mark->replaced_at))
            return mark;
    }
    return NULL;
}

wall_ns marks_resolve(const struct volume_points *p, wall_ns time)
{
    const struct point_mark *replacement = marks_find_replacement(p, time);

    /* An undo gives a time of the holder, which may lie anywhere by the managers' clock. */
    if (replacement == NULL || marks_find(p, time) != NULL || time == p->undo_to ||
        time == p->present)
        return marks_holder_time(p, time);
    return marks_holder_time(p, replacement->time);
}

wall_ns mark_time_from(wall_ns earliest)
{
    const wall_ns second = (wall_ns)NS_PER_S, rest = earliest % second;

    return rest <= 0 || earliest > INT64_MAX - second ? earliest : earliest - rest + second;
}

/* --- Confirmations */

/* Returns whether the managers still wait for the rewind point that `mark` describes.
 *
 * `p->mark_at` is the time of the newest request for a point. An unanswered request also counts
 * if it was made less than MARK_WAIT_NS before that. Its requester (a deploy, for example) is
 * still waiting and has changed no data, so one rewind point serves both requests. */
bool mark_is_awaited(const struct volume_points *p, const struct point_mark *mark)
{
    return p->confirms_marks && p->mark_at != 0 && mark->state == MARK_ASKED &&
           mark->time > p->mark_at - MARK_WAIT_NS;
}

bool marks_are_awaited(const struct volume_points *p)
{
    for (size_t i = 0; i < p->marks.count; i++)
        if (mark_is_awaited(p, &p->marks.items[i]))
            return true;
    return false;
}

/* Records the outcome of the request for a rewind point. `holder_time` is the point's timestamp, or
 * 0 if none was saved. Also clears the request, so that a restarted or new holder does not carry it
 * out again.
 *
 * A holder whose clock is ahead also reports a later time. Its point is not late if the report
 * arrives by the time of the mark. */
static void settle(struct volume_points *p, wall_ns holder_time, wall_ns now)
{
    for (size_t i = 0; i < p->marks.count; i++) {
        struct point_mark *mark = &p->marks.items[i];

        if (!mark_is_awaited(p, mark))
            continue;
        mark->state = holder_time == 0 ? MARK_MISSED : MARK_TAKEN;
        mark->holder_time = holder_time == mark->time ? 0 : holder_time;
        mark->is_late = holder_time > mark->time && now > mark->time;
    }
    p->mark_at = 0;
}

void marks_follow_holder(struct volume_points *p, const struct points_status *s, wall_ns now)
{
    /* The node that holds the volume may just have been upgraded from a version that did not
     * confirm saved rewind points. If so, cancel any overdue request for a point. The deploy or
     * restore that made the request did not wait for a confirmation, and may have changed the
     * data already. It is then too late to save the earlier state. */
    if (s->confirms_marks && !p->confirms_marks && p->mark_at < now)
        p->mark_at = 0;
    p->confirms_marks = s->confirms_marks;
    if (p->mark_at != 0 && s->mark_served == p->mark_at)
        settle(p, s->mark_time, now);
}

void marks_give_up(struct volume_points *p)
{
    settle(p, 0, 0);
}
