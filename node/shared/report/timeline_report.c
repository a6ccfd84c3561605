/* Answers who used what in a period. One pass over the frames sums up each subject, and a second one finds its
 * peak and its steps. */
#include "node/shared/report/timeline_report.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

FIELDS_DEFINE(usage_step, USAGE_STEP_FIELDS);
FIELDS_DEFINE(usage_series, USAGE_SERIES_FIELDS);
FIELDS_DEFINE(usage_report, USAGE_REPORT_FIELDS);

#define SUBJECTS_MAX 4096 /* containers with random names could bring a new one in each row */

struct work {
    const struct timeline_query *query;
    struct timeline_rows totals;
    struct usage_series *series; /* one for each total */
    bool *has_steps;             /* the same */
};

typedef int (*row_visitor)(struct work *w, const struct timeline_frame *f,
                           const struct timeline_row *row);

static int visit(const struct timeline *t, struct work *w, row_visitor on_row)
{
    const struct timeline_query *q = w->query;
    int rc = 0;

    for (size_t i = 0; i < t->frames.count && rc == 0; i++) {
        const struct timeline_frame *f = &t->frames.items[i];
        struct timeline_rows rows = { 0 };

        if (f->start + f->len <= q->since / (wall_ns)NS_PER_S ||
            f->start > (q->until - 1) / (wall_ns)NS_PER_S)
            continue;
        rc = fields_decode(&timeline_rows_type, bytes_slice(&f->rows), &rows, NULL);
        for (size_t k = 0; k < rows.list.count && rc == 0; k++)
            if (rows.list.items[k].kind < TIMELINE_KINDS &&
                (q->name == NULL ||
                 strncmp(q->name, rows.list.items[k].name, TIMELINE_NAME_LEN_MAX) == 0))
                rc = on_row(w, f, &rows.list.items[k]);
        fields_deinit(&timeline_rows_type, &rows);
    }
    return rc;
}

static int add_to_total(struct work *w, UNUSED const struct timeline_frame *f,
                        const struct timeline_row *row)
{
    char name[] = TIMELINE_OTHERS;
    struct timeline_row others = *row;

    if (w->totals.list.count < SUBJECTS_MAX || timeline_rows_find(&w->totals, row) != NULL)
        return timeline_rows_extend(&w->totals, row);
    others.name = name;
    others.source = 0;
    return timeline_rows_extend(&w->totals, &others);
}

static struct usage_step figures_of(const struct timeline_row *row)
{
    uint64_t samples = MAX(row->samples, 1);

    return (struct usage_step){ .memory_peak = row->peak_kib * KIB,
                                .memory_mean = row->sum_kib / samples * KIB,
                                .cpu_ms = row->cpu_ms,
                                .milli_cpus = row->cpu_ms / (samples * TIMELINE_SLOT_S),
                                .restarts = row->restarts };
}

static int add_step(struct work *w, const struct timeline_frame *f, const struct timeline_row *row)
{
    const struct timeline_row *total = timeline_rows_find(&w->totals, row);
    struct usage_step step = figures_of(row);
    struct usage_series *s;

    if (total == NULL)
        return 0;
    s = &w->series[total - w->totals.list.items];
    step.start = f->start * (wall_ns)NS_PER_S;
    step.seconds = f->len;
    if (s->peak_at == 0 && step.memory_peak == s->memory_peak)
        s->peak_at = step.start;
    if (!w->has_steps[s - w->series])
        return 0;
    if (LIST_ADD(&s->steps) == NULL)
        return -ENOMEM;
    s->steps.items[s->steps.count - 1] = step;
    return 0;
}

static uint64_t measure_of(const struct timeline_row *row, unsigned measure)
{
    const uint64_t all[] = { row->peak_kib, row->cpu_ms, row->restarts };

    return all[measure];
}

/* By memory, also a subject without any leads: one that was asked for by name needs its steps. */
static bool leads(const struct timeline_row_list *all, size_t index, unsigned leaders)
{
    const struct timeline_row *own = &all->items[index];

    for (unsigned m = 0; m < 3; m++) {
        unsigned ahead = 0;

        for (size_t i = 0; i < all->count && ahead < leaders; i++) {
            const struct timeline_row *r = &all->items[i];

            ahead += (r->kind == TIMELINE_NODE) == (own->kind == TIMELINE_NODE) &&
                     (measure_of(r, m) > measure_of(own, m) ||
                      (measure_of(r, m) == measure_of(own, m) && i < index));
        }
        if (ahead < leaders && (m == 0 || measure_of(own, m) > 0))
            return true;
    }
    return false;
}

static int add_series(struct work *w, size_t index, struct usage_report *out)
{
    static const char *const kinds[TIMELINE_KINDS] = { "service", "container", "node" };
    const struct timeline_row *total = &w->totals.list.items[index];
    const struct usage_step all = figures_of(total);
    struct usage_series *s = LIST_ADD(&out->series);

    if (s == NULL)
        return -ENOMEM;
    *s = (struct usage_series){ .memory_peak = all.memory_peak,
                                .memory_mean = all.memory_mean,
                                .cpu_ms = all.cpu_ms,
                                .milli_cpus = all.milli_cpus,
                                .restarts = all.restarts };
    w->has_steps[index] = leads(&w->totals.list, index, w->query->leaders);
    return str_set(&s->kind, kinds[total->kind]) < 0 ? -ENOMEM : str_set(&s->name, total->name);
}

static int compare_peaks(const void *a, const void *b)
{
    const struct usage_series *x = a, *y = b;

    if (x->memory_peak != y->memory_peak)
        return x->memory_peak > y->memory_peak ? -1 : 1;
    return strcmp(x->name, y->name);
}

int timeline_report(const struct timeline *t, const struct timeline_query *q,
                    struct usage_report *out)
{
    struct work w = { .query = q };
    int rc = visit(t, &w, add_to_total);

    *out = (struct usage_report){ .since = q->since, .until = q->until };
    w.has_steps = calloc(w.totals.list.count + 1, sizeof(bool));
    if (w.has_steps == NULL)
        rc = -ENOMEM;
    for (size_t i = 0; i < w.totals.list.count && rc == 0; i++)
        rc = add_series(&w, i, out);
    w.series = out->series.items;
    if (rc == 0 && w.series != NULL)
        rc = visit(t, &w, add_step);
    if (rc == 0 && w.series != NULL)
        qsort(w.series, out->series.count, sizeof(*w.series), compare_peaks);
    free(w.has_steps);
    fields_deinit(&timeline_rows_type, &w.totals);
    return rc;
}

int usage_report_write(const struct usage_report *report, struct buf *out)
{
    static const char end[] = "]}"; /* the list of series is the last member */
    const struct usage_report empty = { .since = report->since, .until = report->until };
    int rc = fields_to_json_text(&usage_report_type, &empty, FIELDS_JSON_PLAIN, out);

    if (rc < 0)
        return rc;
    out->len -= strlen(end);
    for (size_t i = 0; i < report->series.count && rc == 0; i++) {
        if (i > 0)
            buf_put_byte(out, ',');
        rc = fields_to_json_text(&usage_series_type, &report->series.items[i], FIELDS_JSON_PLAIN,
                                 out);
    }
    buf_put_str(out, end);
    return rc < 0 ? rc : buf_error(out);
}
