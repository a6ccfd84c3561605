/* Finds the moment that a time stands for, from the volumes' points and the managers' marks. */
#include "node/client/stack/plan/point_choice.h"

#define SECOND_NS ((wall_ns)NS_PER_S)

/* The volumes that count for a time. */
struct view {
    const struct pasts *all;
    wall_ns created_by;
};

#define EACH_ITEM(v, view)                                 \
    for (const struct volume_past *v = (view)->all->items; \
         v < (view)->all->items + (view)->all->count; v++) \
        if (v->created_at <= (view)->created_by)

static struct view view_at(const struct pasts *all, wall_ns time)
{
    for (size_t i = 0; i < all->count; i++)
        if (all->items[i].created_at <= time)
            return (struct view){ all, time };
    return (struct view){ all, INT64_MAX };
}

const struct point_span *past_find_span(const struct volume_past *v, wall_ns time)
{
    for (size_t i = v->spans.spans.count; i-- > 0;) {
        const struct point_span *s = &v->spans.spans.items[i];

        if (s->since <= time && (s->until == 0 || time <= s->until))
            return s;
    }
    return NULL;
}

/* Returns the point that a request for `time` gets. */
static const struct point_span *span_for(const struct volume_past *v, wall_ns time)
{
    return past_find_span(v, marks_resolve(&v->points, time));
}

/* --- Marks */

/* Returns the last mark up to `time`, or NULL. */
static const struct point_mark *last_mark(const struct view *view, wall_ns time)
{
    const struct point_mark *last = NULL;

    EACH_ITEM (v, view) {
        for (size_t i = 0; i < v->points.marks.count; i++) {
            const struct point_mark *m = &v->points.marks.items[i];

            if (m->time <= time && (last == NULL || m->time > last->time))
                last = m;
        }
    }
    return last;
}

/* A point from before the mark cannot stand in for a missing one. It lacks writes, and by a slow
 * clock it may even be from after the deploy. */
static const struct volume_past *find_lacking(const struct view *view, wall_ns mark_time)
{
    EACH_ITEM (v, view) {
        const struct point_mark *own = marks_find(&v->points, mark_time);

        if (span_for(v, mark_time) == NULL || ((own == NULL || own->state != MARK_TAKEN) &&
                                               marks_find_replacement(&v->points, mark_time)))
            return v;
    }
    return NULL;
}

static bool is_own_rewind(const struct point_mark *mark)
{
    return mark != NULL && mark->cause == MARK_REWIND && !mark->is_for_other;
}

/* Returns whether the tasks of `v` may have changed it between its point of the mark and `time`.
 * No task sees the writes of a rewind before the rewind has ended. */
static bool has_changed_before(const struct volume_past *v, wall_ns mark_time, wall_ns time)
{
    const struct point_mark *own = marks_find(&v->points, mark_time);
    const struct point_span *s = span_for(v, mark_time);

    return s != NULL && s->until != 0 &&
           MAX(s->until, is_own_rewind(own) ? own->replaced_at : 0) < time;
}

/* Returns a volume whose point of the mark may have writes that followed writes which the point of
 * another volume lacks. */
static const struct volume_past *find_late(const struct view *view, wall_ns mark_time)
{
    EACH_ITEM (v, view) {
        const struct point_mark *own = marks_find(&v->points, mark_time);
        const struct point_span *s = span_for(v, mark_time);

        if (own == NULL || !own->is_late || s == NULL)
            continue;
        EACH_ITEM (other, view)
            if (has_changed_before(other, mark_time, s->since))
                return v;
    }
    return NULL;
}

/* Returns whether a point begins after the mark, up to `time`. The result of a rewind does not
 * count: its data is that of an earlier point. */
static bool is_followed(const struct view *view, const struct point_mark *mark, wall_ns time)
{
    EACH_ITEM (v, view) {
        const wall_ns own = MAX(mark->time, marks_holder_time(&v->points, mark->time));

        for (size_t i = 0; i < v->spans.spans.count; i++) {
            const wall_ns since = v->spans.spans.items[i].since;

            if (own < since && since <= time && (mark->cause != MARK_REWIND || since == time))
                return true;
        }
    }
    return false;
}

/* A mark is named by its time, and also by the next whole second, unless that has a later point. */
static const struct point_mark *find_named_mark(const struct view *view, wall_ns name)
{
    const struct point_mark *mark = last_mark(view, name);

    return mark != NULL && (mark->time == name ||
                            (mark_time_from(mark->time) == name && !is_followed(view, mark, name)))
               ? mark
               : NULL;
}

static const struct point_mark *find_replacement(const struct view *view, wall_ns time)
{
    const struct point_mark *found = NULL;

    EACH_ITEM (v, view)
        found = found != NULL ? found : marks_find_replacement(&v->points, time);
    return found;
}

/* --- Times without a mark */

static wall_ns last_covered(const struct point_spans *all, wall_ns time)
{
    wall_ns last = 0;

    for (size_t i = 0; i < all->spans.count; i++) {
        const struct point_span *s = &all->spans.items[i];

        if (s->since <= time)
            last = MAX(last, MIN(time, s->until != 0 ? s->until : MAX(all->now, s->since)));
    }
    return last;
}

/* At `time`, one volume has yet to be written by the rewind `mark`. If another was written already,
 * returns the last time before its new data, and otherwise `time`. This needs neither equal clocks
 * nor the end of the rewind, which 0.15.0 did not record. */
static wall_ns before_first_result(const struct view *view, const struct point_mark *mark,
                                   wall_ns time)
{
    EACH_ITEM (v, view) {
        const struct point_span *s = past_find_span(v, time);

        if (is_own_rewind(marks_find(&v->points, mark->time)) && s != NULL &&
            s->since > marks_holder_time(&v->points, mark->time))
            return s->since - 1;
    }
    return time;
}

/* Returns `time` if the volume allows it, and otherwise an earlier time to try. */
static wall_ns lower(const struct view *view, const struct volume_past *v, wall_ns time)
{
    const struct point_mark *replacement = marks_find_replacement(&v->points, time);
    const struct point_span *s = past_find_span(v, time);

    if (replacement != NULL)
        return replacement->time - 1;
    /* A request for the time of a mark would get the mark's point. */
    if (marks_holder_time(&v->points, time) != time)
        return time - 1;
    for (size_t i = 0; s != NULL && i < v->points.marks.count; i++) {
        const struct point_mark *m = &v->points.marks.items[i];
        const wall_ns own = marks_holder_time(&v->points, m->time);

        if (is_own_rewind(m) && s->since <= own && own <= s->until)
            time = before_first_result(view, m, time);
    }
    return last_covered(&v->spans, time);
}

static wall_ns last_common_time(const struct view *view, wall_ns time)
{
    for (wall_ns tried = 0; time != tried && time > 0;) {
        tried = time;
        EACH_ITEM (v, view)
            time = lower(view, v, time);
    }
    return MAX(time, 0);
}

/* --- Moments */

struct point_choice pasts_choose(const struct pasts *all, wall_ns asked)
{
    const struct view view = view_at(all, asked);
    const struct point_mark *mark = find_named_mark(&view, asked);
    struct point_choice choice = { 0 };

    if (mark != NULL) {
        choice.lacking = find_lacking(&view, mark->time);
        choice.late = choice.lacking == NULL ? find_late(&view, mark->time) : NULL;
        choice.time = choice.lacking == NULL && choice.late == NULL ? mark->time : 0;
        return choice;
    }
    choice.replacement = find_replacement(&view, asked);
    choice.time = last_common_time(&view, asked);
    /* The points of a mark need not have a time in common, because the holders' clocks may differ. */
    for (mark = last_mark(&view, asked); mark != NULL && mark->time > choice.time;
         mark = last_mark(&view, mark->time - 1))
        if (find_lacking(&view, mark->time) == NULL && find_late(&view, mark->time) == NULL)
            choice.time = mark->time;
    return choice;
}

static bool is_name_of(const struct pasts *all, wall_ns name, wall_ns time)
{
    const struct view view = view_at(all, MAX(name, time));
    const wall_ns chosen = pasts_choose(all, name).time;

    EACH_ITEM (v, &view)
        if (chosen == 0 || (v->created_at > MIN(name, time) && view.created_by != INT64_MAX) ||
            span_for(v, chosen) != span_for(v, time))
            return false;
    return true;
}

wall_ns pasts_name(const struct pasts *all, wall_ns time)
{
    const struct view view = view_at(all, time);
    const wall_ns next = mark_time_from(time);
    /* The second before is best if the data was the same then, but a mark has a name of its own.
     * A mark may also have taken the next second. */
    const wall_ns names[] = { find_named_mark(&view, time) != NULL ? next : time - time % SECOND_NS,
                              next, time - time % SECOND_NS,
                              mark_time_from(next + (next != time)) };

    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (is_name_of(all, names[i], time))
            return names[i];
    return time;
}
