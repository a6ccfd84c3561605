/* Implements two background jobs, the survey and the check. Both read the files of all rewind
 * points, from the newest to the oldest.
 *
 * A survey measures how small the files could become through merging (see merge.c). It sets each
 * point's `least_len` to the fully merged size of that point's file and all later files. The
 * measurement takes into account that some points must not be merged. Files kept to undo a
 * rewind are left out, because they do not count against the space budget. A survey needs only
 * the header of each record in a file, not the data.
 *
 * A check reads all bytes, to find damage. */
#include "mirror/points/impl.h"

void survey_begin(struct point_log *l)
{
    l->survey = (struct survey){ .recorded = l->recorded, .span = l->all.items[0].age };
    job_begin(l, JOB_SURVEY, l->all.items[l->all.count - 1].number);
    if (seen_reset(l))
        (void)job_read_file(l, l->job.subject);
    else
        job_give_up(l);
}

void survey_take_record(struct point_log *l, const struct point_record *r)
{
    const size_t count = (size_t)__builtin_popcountll(seen_add(l, r));

    if (count > 0 && !is_undo_point(log_find_number(l, l->job.subject)))
        l->survey.len += POINT_RECORD_HEAD_LEN + l->job.reader.data_len * count / r->count;
}

static void note_growth(struct point_log *l, const struct point *oldest)
{
    struct growth *g = &l->growth;

    if (g->oldest != oldest->number)
        *g = (struct growth){ .oldest = oldest->number };
    if (l->survey.span / 2 < g->later.span)
        return;
    g->earlier = g->later;
    g->later = (struct growth_sample){ oldest->least_len, l->survey.span };
}

void survey_end_file(struct point_log *l)
{
    struct point *p = log_find_number(l, l->job.subject);

    p->least_len = l->survey.len + POINT_HEADER_LEN;
    if (p == l->all.items) {
        l->survey.is_valid = true;
        note_growth(l, p);
        job_cancel(l);
    } else if (p->is_precious && !seen_reset(l)) {
        job_give_up(l);
    } else {
        l->job.subject = p[-1].number;
        (void)job_read_file(l, l->job.subject);
    }
}

void point_log_begin_check(struct point_log *l)
{
    if (l->job.kind == JOB_CHECK)
        job_cancel(l);
    l->check_below = UINT64_MAX;
    lacks_compare_anew(l);
}

bool point_log_is_checking(const struct point_log *l)
{
    return l->check_below != 0;
}

uint32_t point_log_take_damage_count(struct point_log *l)
{
    const uint32_t count = l->damage_count;

    l->damage_count = 0;
    return count;
}

/* Starts a job that checks the next point file for damage. Each job checks only one file, so that
 * merges can run in between. */
void check_next_file(struct point_log *l)
{
    size_t count = l->all.count;

    while (count > 0 && l->all.items[count - 1].number >= l->check_below)
        count--;
    if (count == 0) {
        l->check_below = 0;
        return;
    }
    job_begin(l, JOB_CHECK, l->all.items[count - 1].number);
    (void)job_read_file(l, l->job.subject);
}
