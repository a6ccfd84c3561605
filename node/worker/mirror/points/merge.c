/* Removes one rewind point, the victim, while keeping the earlier points readable.
 *
 * Each point is stored as differences from the next newer one: its file has a record for each
 * changed sector. The victim's predecessor therefore needs the victim's records, and they are
 * appended to the predecessor's file. Sectors already recorded there are skipped. This saves space:
 * merging ten points can reduce ten records of a sector to one.
 *
 * Readers stop at the length in the predecessor's header, so they see the appended records only
 * once that header is updated. The victim's file is deleted last. If a crash prevents the deletion,
 * the victim remains a valid point, although no older file leads to it any more. */
#include "node/worker/mirror/points/impl.h"

static const struct point *first_that_skips(const struct point_log *l, const struct point *victim)
{
    const struct point *p = l->all.items;

    while (p->next < victim->number)
        p++;
    return p;
}

/* Starts the job that merges the point `victim` into its predecessor. The predecessor is the file
 * whose `next` field refers to `victim`; there must be at most one. The two need not be adjacent in
 * the list, because points fetched from the other copy may lie between them. */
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
        /* No file links to `victim`, so no other point needs its records. An older file's header
         * already links past `victim`. Sync that header before deleting `victim`: an earlier
         * process may have been killed between writing and syncing the header. */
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

    first->len = first->synced_len = l->job.draft.len;
    first->next = victim->next;
    first->added += victim->added;
    first->is_packed = l->job.draft.is_packed;
    l->seen.of_file = first->number;
    /* A crash during this write is harmless: as long as the victim's file exists, both the old and
     * the new header of the predecessor are valid. */
    if (point_header_write(&l->cfg.store, first) < 0)
        job_give_up(l);
}

void merge_finish(struct point_log *l)
{
    struct point *victim = log_find_number(l, l->job.subject);

    l->job.kind = JOB_NONE;
    log_drop_at(l, (size_t)(victim - l->all.items));
}
