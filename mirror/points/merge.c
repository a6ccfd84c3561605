/* Removes one rewind point while keeping the older points readable.
 *
 * Take three points A, B and C, oldest first, where B is to be removed (the code calls it the
 * victim). A's file has the old content of the sectors overwritten between A and B. B's file has
 * the same for the time between B and C. Reading A needs both files. So a merge has these steps:
 *   1. Append B's records to A's file, except for sectors that A's file already has. Leaving those
 *      out is what saves space.
 *   2. Write A's new length into its header, and link A to C. Until then, readers stop at the old
 *      length and continue with B.
 *   3. Delete B's file. If a crash prevents this, B remains a valid point, because it still links
 *      to C. */
#include "base/invariant.h"
#include "mirror/points/impl.h"

static const struct point *first_that_skips(const struct point_log *l, const struct point *victim)
{
    const struct point *p = l->all.items;

    while (p->next < victim->number)
        p++;
    return p;
}

/* Starts the job that removes the point `victim`. Its records are merged into the file whose `next`
 * field links to `victim`. At most one file may do so; if none does, `victim` is simply deleted.
 *
 * In the code, `first` is the point that receives the records, and `before` is the point just
 * before `victim` in the list. They differ if a point fetched from the other node lies between
 * `first` and `victim`. */
void merge_begin(struct point_log *l, const struct point *victim)
{
    struct point *before = log_find_number(l, victim[-1].number);
    struct point *first =
        victim->predecessors == 0 ? before : log_find_number(l, victim->predecessor);
    struct job *j = &l->job;

    job_begin(l, JOB_MERGE, victim->number);
    /* Removing `victim` joins the time spans before and after it. Flag the joined span as
     * unreliable if the wall clock may have jumped in either part. Otherwise the jump would distort
     * the ages of older points, which are sums of such spans. */
    if (victim->is_unmeasured || victim->since < before->since || victim[1].since < victim->since)
        log_set_unmeasured(l, before);
    if (first != before && before->is_unmeasured)
        log_set_unmeasured(l, first);
    j->draft = *first;
    j->draft.synced_len = j->draft.len;
    j->draft.is_packed = first->is_packed || victim->is_packed;
    if (victim->predecessors == 0) {
        /* No file links to `victim`, so no records need to be copied. But an earlier process may
         * have merged `victim` into an older file, A, and been killed before it synced A's new
         * header. On disk, A would then still link to `victim`. So sync A before deleting
         * `victim`. */
        j->syncs_from = first_that_skips(l, victim)->number;
        j->stage = STAGE_SYNCING_HEADER;
    } else if (l->seen.of_file == first->number) {
        (void)job_read_file(l, victim->number);
    } else if (seen_reset(l)) {
        j->stage = STAGE_LEARNING;
        (void)job_read_file(l, first->number);
    } else {
        job_give_up(l);
    }
    l->seen.of_file = 0;
}

void merge_take_record(struct point_log *l, const struct point_record *r)
{
    if (l->job.stage == STAGE_LEARNING)
        (void)seen_add(l, r);
    else if (job_append(l, r) < 0)
        job_give_up(l);
}

void merge_end_file(struct point_log *l)
{
    struct job *j = &l->job;

    j->stage++;
    if (j->stage == STAGE_COPYING)
        (void)job_read_file(l, j->subject);
}

void merge_commit_header(struct point_log *l)
{
    const struct point *victim = log_find_number(l, l->job.subject);
    struct point *first = log_find_number(l, l->job.draft.number);

    CHECK(l->job.draft.synced_len == l->job.draft.len);
    first->len = first->synced_len = l->job.draft.len;
    first->next = victim->next;
    first->added += victim->added;
    first->is_packed = l->job.draft.is_packed;
    l->seen.of_file = first->number;
    /* A crash during this write is harmless. The old header links to the file of `victim`, and the
     * new header bypasses that file. Both are valid as long as the file exists. */
    if (point_header_write(&l->cfg.store, first) < 0)
        job_give_up(l);
}

static bool is_needed_by_older(const struct point_log *l, const struct point *p)
{
    for (const struct point *older = l->all.items; older < p; older++)
        if (older->next == p->number)
            return true;
    return false;
}

void merge_finish(struct point_log *l)
{
    struct point *victim = log_find_number(l, l->job.subject);

    DCHECK(l->job.syncing_stage == STAGE_SYNCING_HEADER);
    CHECK(!is_needed_by_older(l, victim));
    l->job.kind = JOB_NONE;
    log_drop_at(l, (size_t)(victim - l->all.items));
}
