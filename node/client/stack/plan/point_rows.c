/* Merges the rewind points of several volumes into one list, sorted by time. */
#include "node/client/stack/plan/point_rows.h"

#include <errno.h>
#include <stdlib.h>

#define SECOND_NS ((wall_ns)NS_PER_S)

/* --- Names */

static wall_ns name_of(const struct point_spans *spans, size_t count, wall_ns time)
{
    const wall_ns rest = time % SECOND_NS;

    if (rest <= 0 || time > INT64_MAX - SECOND_NS)
        return time;
    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < spans[i].spans.count; k++)
            if (spans[i].spans.items[k].since > time &&
                spans[i].spans.items[k].since <= time - rest + SECOND_NS)
                return time;
    return time - rest + SECOND_NS;
}

wall_ns point_rows_exact_time(const struct point_spans *spans, const struct volume_points *points,
                              size_t count, wall_ns name)
{
    wall_ns last = 0;

    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < points[i].marks.count; k++)
            if (points[i].marks.items[k].time <= name)
                last = MAX(last, points[i].marks.items[k].time);
    for (size_t i = 0; i < count; i++)
        if (marks_holder_time(&points[i], last) != last)
            return name_of(spans, count, last) == name ? last : name;
    return name;
}

/* --- One volume */

static bool covers(const struct point_span *s, wall_ns time)
{
    return s->since <= time && (s->until == 0 || time <= s->until);
}

/* Returns the point (saved state) that shows the volume as it was at `time`, or NULL. If several
 * do, returns the newest. The volume's node selects a point by the same rule. */
static const struct point_span *find_span(const struct point_spans *all, wall_ns time)
{
    for (size_t i = all->spans.count; i-- > 0;)
        if (covers(&all->spans.items[i], time))
            return &all->spans.items[i];
    return NULL;
}

static struct point_row *add_row(struct point_rows *rows, size_t volume, wall_ns time)
{
    rows->items[rows->count] = (struct point_row){ .time = time, .volume = volume };
    return &rows->items[rows->count++];
}

/* Adds a row for each rewind point of one volume. Also adds a row for each recorded request to save
 * a point (p->marks), unless the request is older than all points.
 *
 * A point represents the volume from the time it is saved until the next write. Its row reports how
 * many bytes changed after that period, so the row is dated at the period's last full minute. For
 * example, if a volume is saved at 02:00 and then idle until 08:15, the row says 08:15. A request
 * made in that last minute shares the point's row. */
static void add_volume(struct point_rows *rows, size_t volume, const struct point_spans *all,
                       const struct volume_points *p)
{
    struct {
        const struct point_span *span;
        struct point_row *row;
    } marked[POINT_MARKS_MAX];
    size_t count = 0;

    for (size_t i = 0; i < p->marks.count && count < POINT_MARKS_MAX && all->spans.count > 0; i++) {
        const struct point_mark *mark = &p->marks.items[i];
        const wall_ns time = marks_holder_time(p, mark->time);

        if (time < all->spans.items[0].since)
            continue;
        marked[count].span = find_span(all, time);
        marked[count].row = add_row(rows, volume, mark->time);
        marked[count].row->mark = mark;
        marked[count].row->lacks_point = marked[count].span == NULL;
        count++;
    }
    for (size_t i = 0; i < all->spans.count; i++) {
        const struct point_span *s = &all->spans.items[i];
        const wall_ns time = MAX(s->since, s->until - s->until % POINTS_INTERVAL_NS);
        struct point_row *row = NULL;
        bool has_mark = false;

        for (size_t k = 0; k < count; k++) {
            has_mark = has_mark || marked[k].span == s;
            if (marked[k].span == s &&
                MAX(marked[k].row->time, marked[k].row->mark->holder_time) >= time)
                row = marked[k].row;
        }
        if (row == NULL) {
            row = add_row(rows, volume, time);
            row->is_marked = s->is_marked && !has_mark;
        }
        row->changed = row->most_changed = s->changed + s->added;
        if (i == 0 && row->time - s->since >= POINTS_INTERVAL_NS)
            /* Also list the earliest time to which the volume can be rewound. */
            (void)add_row(rows, volume, s->since);
    }
}

/* --- All volumes */

static int by_time(const void *a, const void *b)
{
    const struct point_row *x = a, *y = b;

    if (x->time != y->time)
        return x->time < y->time ? -1 : 1;
    return (x->volume > y->volume) - (x->volume < y->volume);
}

static void merge(struct point_row *row, const struct point_row *other)
{
    row->changed += other->changed;
    if (other->changed > row->most_changed) {
        row->most_changed = other->changed;
        row->volume = other->volume;
    }
    row->mark = row->mark != NULL ? row->mark : other->mark;
    row->is_marked = row->is_marked || other->is_marked;
    row->lacks_point = row->lacks_point || other->lacks_point;
}

int point_rows_make(const struct point_spans *spans, const struct volume_points *points,
                    size_t count, struct point_rows *out)
{
    size_t cap = 1, kept = 0;

    for (size_t i = 0; i < count; i++)
        cap += spans[i].spans.count + points[i].marks.count + 1;
    *out = (struct point_rows){ .items = calloc(cap, sizeof(*out->items)) };
    if (out->items == NULL)
        return -ENOMEM;
    for (size_t i = 0; i < count; i++)
        add_volume(out, i, &spans[i], &points[i]);
    qsort(out->items, out->count, sizeof(*out->items), by_time);
    for (size_t i = 0; i < out->count; i++) {
        if (kept > 0 && out->items[kept - 1].time == out->items[i].time)
            merge(&out->items[kept - 1], &out->items[i]);
        else
            out->items[kept++] = out->items[i];
    }
    out->count = kept;
    for (size_t i = 0; i < kept; i++) {
        struct point_row *row = &out->items[i];

        row->name = name_of(spans, count, row->time);
        if (i + 1 < kept && row[1].time <= row->name)
            row->name = row->time;
    }
    return 0;
}
