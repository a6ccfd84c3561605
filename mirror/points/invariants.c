/* Checks the invariants that the parts of the undo log share.
 *
 * Times, lengths and flags come from the disk or the other copy, and may have any value, so nothing
 * is demanded of them. Recovery establishes the order and the links, whatever the files contain. */
#include "base/invariant.h"
#include "mirror/points/impl.h"

/* Each point can be read, because its chain leads to the newest file. */
static void check_chain(const struct point_log *l)
{
    for (size_t i = 0; i + 1 < l->all.count; i++) {
        const struct point *p = &l->all.items[i];

        CHECK(p->number < p[1].number);
        CHECK(p->next > p->number && log_find_number(l, p->next) != NULL);
    }
}

static void check_job(const struct point_log *l)
{
    const struct job *j = &l->job;

    if (j->kind != JOB_MERGE && j->kind != JOB_FETCH)
        return;
    CHECK(j->draft.number < j->subject && log_find_number(l, j->subject) != NULL);
    /* A merge extends a point's file, and a fetch must overwrite none. */
    CHECK((log_find_number(l, j->draft.number) != NULL) == (j->kind == JOB_MERGE));
}

void log_check_invariants(const struct point_log *l)
{
    const struct point *newest = newest_point(l);
    const struct files_syncs *s = &l->syncs;

    if (!DCHECK_IS_ON || l->error < 0)
        return;
    /* Each change of the list asks for a review, which also visits all points. */
    if (l->needs_review)
        check_chain(l);
    CHECK(newest == NULL || (newest->next == 0 && l->writer.file == newest->number));
    CHECK(s->begun == s->ended + (s->first_file != 0));
    check_job(l);
}
