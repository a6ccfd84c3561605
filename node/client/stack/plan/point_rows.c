/* Merges the rewind points of several volumes into one list, and keeps the rows that are moments of all. */
#include "node/client/stack/plan/point_rows.h"

#include <errno.h>
#include <stdlib.h>

/* --- One volume */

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
static void add_volume(struct point_rows *rows, size_t volume, const struct volume_past *v)
{
    const struct point_spans *all = &v->spans;
    const struct volume_points *p = &v->points;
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
        marked[count].span = past_find_span(v, time);
        marked[count].row = add_row(rows, volume, mark->time);
        marked[count].row->mark = mark;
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

static void add_changes(struct point_row *row, const struct point_row *other)
{
    row->changed += other->changed;
    if (other->changed > row->most_changed) {
        row->most_changed = other->changed;
        row->volume = other->volume;
    }
}

/* The changes after a time that is no moment count for the row before it. */
static void keep_moments(const struct pasts *all, struct point_rows *rows)
{
    struct point_row *last = NULL;
    size_t kept = 0;

    for (size_t i = 0; i < rows->count; i++) {
        const struct point_row row = rows->items[i];

        if (last != NULL && last->time == row.time) {
            add_changes(last, &row);
            last->mark = last->mark != NULL ? last->mark : row.mark;
            last->is_marked = last->is_marked || row.is_marked;
        } else if (pasts_choose(all, row.time).time == row.time) {
            last = &rows->items[kept++];
            *last = row;
            last->name = pasts_name(all, row.time);
        } else if (last != NULL) {
            add_changes(last, &row);
        }
    }
    rows->count = kept;
}

int point_rows_make(const struct pasts *all, struct point_rows *out)
{
    size_t cap = 1;

    for (size_t i = 0; i < all->count; i++)
        cap += all->items[i].spans.spans.count + all->items[i].points.marks.count + 1;
    *out = (struct point_rows){ .items = calloc(cap, sizeof(*out->items)) };
    if (out->items == NULL)
        return -ENOMEM;
    for (size_t i = 0; i < all->count; i++)
        add_volume(out, i, &all->items[i]);
    qsort(out->items, out->count, sizeof(*out->items), by_time);
    keep_moments(all, out);
    return 0;
}
