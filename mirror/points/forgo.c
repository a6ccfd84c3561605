/* Saves disk space during a rewind that cannot be undone (--no-undo).
 *
 * Normally, a rewind saves the old content of each sector that it overwrites. The content goes into
 * the file of the newest point (a saved state of the volume). Each point's file links to a newer
 * one. A point is read by following that chain, and taking the first version found of each sector.
 *
 * The "target" is the point to which the volume is rewound. A rewind with --no-undo keeps only the
 * target, and the older points whose chain leads through the target. All other points are
 * discarded: they can no longer be restored. The files in the target's chain stay all the same,
 * because they are needed to read the target.
 *
 * Suppose that a file in the target's chain already has a version of some sector. A reader of any
 * kept point then stops at that version or sooner, so the rewind need not save the sector again. A
 * background job finds those sectors.
 *
 * Invariants:
 *   - When a point is discarded, `is_confirmed` is cleared in its header. Writes to the volume wait
 *     until that header is on disk.
 *   - Once the next point is taken, all overwritten sectors are saved as usual. */
#include <stdlib.h>

#include "mirror/points/impl.h"

void forgo_end(struct point_log *l)
{
    if (l->job.kind == JOB_FORGO)
        job_cancel(l);
    free(l->forgoing.covered.bits);
    l->forgoing = (struct forgoing){ 0 };
}

int point_log_forgo_after(struct point_log *l, wall_ns time)
{
    const struct point *target = points_find(&l->all, time);

    forgo_end(l);
    if (target == NULL)
        return l->error;
    /* Cancel the background job, which may be fetching a rewind point from the other node. A
     * fetched point is stored as differences from a newer local point, and the loop below may
     * discard that local point. */
    job_cancel(l);
    /* Make earlier deletions of point files durable first. Otherwise a crash could bring back a
     * deleted point that is newer than the target. It would look valid, because the loop below
     * invalidates only existing points. */
    log_sync_removals(l);
    l->forgoing.to_learn = l->syncs.confirmed = target->number;
    l->syncs.confirmed_on_disk = MIN(l->syncs.confirmed_on_disk, target->number);
    l->first_unconfirmed = 0;
    /* If a header cannot be written, log_rewrite_header() either drops all points or sets
     * `l->error`. The loop condition checks for both. */
    for (size_t i = l->all.count; i-- > 0 && l->all.count > 0 && l->error == 0;) {
        struct point *p = &l->all.items[i];
        const struct point *next = log_find_number(l, p->next);

        p->is_given_up = p != target && (next == NULL || next->is_given_up);
        if (p->is_given_up) {
            p->is_confirmed = p->is_marked = false;
            log_rewrite_header(l, p);
        }
    }
    return l->error;
}

bool point_log_is_learning(const struct point_log *l)
{
    return l->forgoing.to_learn != 0 || l->job.kind == JOB_FORGO;
}

/* Returns whether a discarded point could reappear as valid after a crash, because its rewritten
 * header may not be on disk yet. */
bool forgo_may_return(const struct point_log *l, const struct point *p)
{
    return p->is_given_up && ((l->first_unsynced != 0 && l->first_unsynced <= p->number) ||
                              (l->syncs.first_file != 0 && l->syncs.first_file <= p->number));
}

/* Deletes the oldest point's file if a rewind with --no-undo has discarded that point. Returns
 * whether the file was deleted.
 *
 * Such a rewind can discard even a point that is older than its target. Suppose that the file of
 * point A links to C, and point B between them was later fetched from the other node. A rewind to B
 * discards A, because A's chain bypasses B. A can be fetched again later. */
bool forgo_drop_oldest(struct point_log *l)
{
    const uint64_t number = l->all.items[0].number;

    if (!l->all.items[0].is_given_up || number >= l->syncs.confirmed_on_disk ||
        !log_may_drop_oldest(l) || forgo_may_return(l, l->all.items))
        return false;
    log_drop_oldest(l);
    if (l->all.count > 0)
        log_set_lacks_past(l, l->all.items, l->cfg.gap_len != 0);
    return true;
}

/* Starts the background search for sectors whose old content is already saved. A rewind with
 * --no-undo can overwrite those sectors without saving them again. If memory is short or a file is
 * damaged, all sectors are saved as usual. */
void forgo_step(struct point_log *l)
{
    const uint64_t first = l->forgoing.to_learn;

    if (first == 0 || l->job.is_syncing)
        return;
    l->forgoing.to_learn = 0;
    job_cancel(l);
    if (log_find_number(l, first) == NULL || !seen_reset(l))
        return;
    job_begin(l, JOB_FORGO, first);
    (void)job_read_file(l, first);
}

void forgo_end_file(struct point_log *l)
{
    l->job.subject = l->job.reader.point.next;
    if (l->job.subject != 0) {
        (void)job_read_file(l, l->job.subject);
        return;
    }
    l->forgoing.covered = l->seen;
    l->seen = (struct seen_sectors){ 0 };
    job_cancel(l);
}

uint64_t forgo_covered(const struct point_log *l, uint64_t sector, size_t count)
{
    const struct seen_sectors *covered = &l->forgoing.covered;
    uint64_t mask = 0;

    for (uint64_t s = sector; s < sector + count && s < covered->count; s++)
        mask |= (uint64_t)(covered->bits[s / 8] >> (s % 8) & 1) << (s - sector);
    return mask;
}
