/* Orders the writes and syncs of a volume's disk image and of its rewind point files. Also decides
 * when a rewind point is "confirmed", that is, safe to read.
 *
 * Before a sector of the image is overwritten, its old content is saved as a record in a point
 * file. The kernel may put writes on disk in any order. So the write to the image is held back
 * until the record has been synced:
 *
 *     sync the records -> write the image -> sync the image -> confirm the new points
 *
 * These stages overlap: while the image is written, the records for the next writes are synced.
 *
 * Invariants:
 *   - A write goes to the image only when the records saved before it are on disk, along with
 *     the headers needed to read them.
 *   - A rewind point is confirmed only when its file and all earlier writes to the image are on
 *     disk. Otherwise a crash could change the point's content. */
#include "base/invariant.h"
#include "mirror/points/impl.h"

uint64_t point_log_hold(struct point_log *l)
{
    struct files_syncs *s = &l->syncs;

    s->awaited = MAX(s->awaited, s->begun + (l->first_unsynced != 0));
    DCHECK(IMPLIES(l->first_unsynced != 0, s->awaited > s->begun));
    return s->awaited > s->ended ? s->awaited : 0;
}

bool point_log_has_synced(const struct point_log *l, uint64_t hold)
{
    return l->error == 0 && l->syncs.ended >= hold;
}

static uint64_t newest_number(const struct point_log *l)
{
    return l->all.count == 0 ? 0 : newest_point(l)->number;
}

static void confirm_points(struct point_log *l)
{
    const uint64_t last = MIN(l->syncs.newest_synced, l->newest_on_image);

    while (l->first_unconfirmed != 0 && l->first_unconfirmed <= last) {
        struct point *p = log_find_number(l, l->first_unconfirmed++);

        if (p != NULL) {
            DCHECK(p->number <= l->syncs.newest_synced && p->number <= l->newest_on_image);
            p->is_confirmed = true;
            log_rewrite_header(l, p);
        }
    }
    if (l->first_unconfirmed > newest_number(l))
        l->first_unconfirmed = 0;
}

/* --- The files */

static struct point_sync begin_records_sync(struct point_log *l)
{
    const struct point_sync which = { .first = l->first_unsynced,
                                      .last = l->last_number,
                                      .with_names = l->has_unsynced_names };
    const struct point *newest = newest_point(l);
    struct files_syncs *s = &l->syncs;

    /* Pad the newest file if it is growing slowly. Padding reserves space for future records, which
     * speeds up later syncs (see writer_pad()). A fast-growing file gains nothing, because it would
     * fill the padding at once. */
    if (newest != NULL && newest->number == s->newest && newest->len > s->newest_len &&
        newest->len - s->newest_len <= l->cfg.padding_len / 4)
        writer_pad(l, &l->writer, newest);
    for (size_t i = l->all.count; i-- > 0 && l->all.items[i].number > s->confirmed;)
        if (l->all.items[i].is_confirmed)
            s->confirmed = l->all.items[i].number;
    s->begun++;
    s->first_file = which.first;
    s->newest = newest_number(l);
    s->newest_len = newest == NULL ? 0 : newest->len;
    l->first_unsynced = 0;
    l->has_unsynced_names = false;
    return which;
}

bool point_log_next_sync(struct point_log *l, struct point_sync *out)
{
    struct files_syncs *s = &l->syncs;

    if (l->error < 0)
        return false;
    if (s->first_file == 0 && l->first_unsynced != 0) {
        *out = begin_records_sync(l);
        return true;
    }
    /* Writes can be left waiting for a sync that will never run, because all points were dropped in
     * the meantime. If no sync is running, release those writes. */
    if (s->first_file == 0)
        s->ended = s->begun = MAX(s->begun, s->awaited);
    if (l->job.is_syncing || !job_wants_sync(l))
        return false;
    *out = job_begin_sync(l);
    return true;
}

static void end_records_sync(struct point_log *l, int err)
{
    struct files_syncs *s = &l->syncs;
    struct point *p = log_find_number(l, s->newest);

    /* Record the synced length, so that recovery can tell damage before it from a torn write. The
     * header need not be synced for that, because its older, smaller length is also true. */
    if (err == 0 && p != NULL && p->synced_len < s->newest_len) {
        p->synced_len = s->newest_len;
        err = point_header_write(&l->cfg.store, p);
    }
    if (err < 0)
        log_give_up(l, err);
    s->first_file = 0;
    s->ended = s->begun;
    s->newest_synced = s->newest;
    l->needs_review = l->needs_review || s->confirmed_on_disk != s->confirmed;
    s->confirmed_on_disk = s->confirmed;
    if (l->error == 0)
        confirm_points(l);
}

int point_log_synced(struct point_log *l, struct point_sync which, int err)
{
    if (l->error < 0)
        return l->error;
    if (which.is_background)
        job_synced(l, err);
    else
        end_records_sync(l, err);
    return l->error;
}

/* --- The image */

bool point_log_wants_image_sync(const struct point_log *l)
{
    return l->first_unconfirmed != 0 && newest_number(l) > l->newest_on_image;
}

void point_log_image_sync_begins(struct point_log *l)
{
    l->newest_in_image_sync = newest_number(l);
}

int point_log_image_synced(struct point_log *l)
{
    l->newest_on_image = l->newest_in_image_sync;
    if (l->error == 0)
        confirm_points(l);
    return l->error;
}
