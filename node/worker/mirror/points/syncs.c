/* Orders the writes and syncs of the points' files and the image.
 *
 * The kernel may put a write on disk at any moment after it was applied to the image. So while any
 * record is unsynced, writes are held in memory. A flush then takes one round:
 *
 *     sync the records -> apply the held writes -> sync the image -> confirm the new points
 *
 * Invariants:
 *   - A write is applied only when all records and headers before it are on disk.
 *   - Writes are applied in their order.
 *   - A point is confirmed only after a sync of the image that has all writes before the point.
 *     Otherwise a crash could change what the point reads back as. */
#include <string.h>

#include "base/check.h"
#include "node/worker/mirror/points/impl.h"

/* --- Held writes */

static bool overlay(const struct held_writes *h, uint64_t offset, uint8_t *bytes, size_t len)
{
    const uint8_t *data = h->data;
    bool is_covered = false;

    for (const struct held_write *w = h->writes; w < h->writes + h->count; data += w->len, w++) {
        const uint64_t from = MAX(offset, w->offset), to = MIN(offset + len, w->offset + w->len);

        if (from >= to)
            continue;
        memcpy(bytes + (from - offset), data + (from - w->offset), to - from);
        is_covered = is_covered || to - from == len;
    }
    return is_covered;
}

bool point_log_overlay(const struct point_log *l, uint64_t offset, uint8_t *bytes, size_t len)
{
    const bool is_covered = overlay(&l->waiting, offset, bytes, len);

    return overlay(&l->filling, offset, bytes, len) || is_covered;
}

static void apply(struct point_log *l, struct held_writes *h)
{
    const uint8_t *data = h->data;

    for (size_t i = 0; i < h->count && l->error == 0; data += h->writes[i++].len)
        log_note_error(
            l, l->cfg.io->write(l->cfg.ctx, h->writes[i].offset, slice_of(data, h->writes[i].len)));
    h->count = h->len = 0;
}

static bool is_filled(const struct point_log *l, size_t share)
{
    return l->filling.count >= HELD_WRITES_MAX / share || l->filling.len >= l->cfg.held_len / share;
}

/* Syncs the records and applies all held writes, blocking on the disk. It is called when there is
 * no memory to hold another write. */
static void apply_all_now(struct point_log *l)
{
    const struct point_store *s = &l->cfg.store;
    const bool is_syncing = l->job == JOB_RECORDS;
    const uint64_t first = is_syncing ? l->first_syncing : l->first_unsynced;
    const struct point_sync which = { .first = l->first_unsynced == 0
                                                   ? first
                                                   : MIN(first, l->first_unsynced),
                                      .last = l->last_number,
                                      .with_names = l->has_unsynced_names || is_syncing };
    const int rc = first == 0 ? 0 : s->io->sync(s->ctx, which);

    if (rc < 0)
        log_give_up(l, rc);
    l->first_unsynced = 0;
    l->has_unsynced_names = false;
    apply(l, &l->waiting);
    apply(l, &l->filling);
}

int point_log_write(struct point_log *l, uint64_t offset, struct slice data)
{
    struct held_writes *h = &l->filling;

    if (l->first_unsynced != 0 || l->job == JOB_RECORDS || h->count > 0) {
        if (!is_filled(l, 1) && data.len <= l->cfg.held_len - h->len) {
            h->writes[h->count++] = (struct held_write){ offset, data.len };
            memcpy(h->data + h->len, data.ptr, data.len);
            h->len += data.len;
            return l->error;
        }
        apply_all_now(l);
    }
    if (l->error == 0)
        log_note_error(l, l->cfg.io->write(l->cfg.ctx, offset, data));
    return l->error;
}

/* --- Rounds */

static void begin_image_sync(struct point_log *l)
{
    l->job = JOB_IMAGE;
    l->cfg.io->begin_image_sync(l->cfg.ctx, l->round.with_checksums);
}

static void begin_round(struct point_log *l)
{
    const struct point *newest = newest_point(l);
    const struct held_writes emptied = l->waiting;

    l->round = (struct round){ .reaches_image = l->is_requested || l->first_unconfirmed != 0,
                               .is_requested = l->is_requested,
                               .with_checksums = l->is_requested && l->wants_checksums,
                               .newest = newest == NULL ? 0 : newest->number,
                               .newest_len = newest == NULL ? 0 : newest->len };
    l->is_requested = false;
    if (l->first_unsynced == 0) {
        begin_image_sync(l);
        return;
    }
    l->waiting = l->filling;
    l->filling = emptied;
    l->job = JOB_RECORDS;
    l->first_syncing = l->first_unsynced;
    l->cfg.io->begin_files_sync(l->cfg.ctx, (struct point_sync){ l->first_unsynced, l->last_number,
                                                                 l->has_unsynced_names });
    l->first_unsynced = 0;
    l->has_unsynced_names = false;
}

/* Begins the next sync, if none runs. */
void syncs_advance(struct point_log *l)
{
    /* The header of a current point is synced at once, because no flush may follow for days. */
    const bool has_idle_header = l->first_unsynced != 0 && point_log_current(l) != NULL;

    if (l->job != JOB_NONE || l->error < 0)
        return;
    if (l->first_unsynced == 0)
        apply(l, &l->filling);
    if (l->error < 0)
        return;
    if (l->is_requested || l->first_unconfirmed != 0 || has_idle_header || is_filled(l, 4)) {
        begin_round(l);
    } else if (thinning_wants_sync(l)) {
        l->job = JOB_DRAFT;
        l->thinning.draft.synced_len = l->thinning.draft.len;
        l->cfg.io->begin_files_sync(l->cfg.ctx,
                                    (struct point_sync){ POINT_DRAFT, POINT_DRAFT, false });
    }
}

void point_log_begin_sync(struct point_log *l, bool with_checksums)
{
    CHECK(!l->is_requested);
    l->is_requested = true;
    l->wants_checksums = with_checksums;
    syncs_advance(l);
}

static void end_records_sync(struct point_log *l, int err)
{
    struct point *p = log_find_number(l, l->round.newest);

    /* Record the synced length, so that recovery can tell damage before it from a torn write. The
     * header need not be synced for that, because its older, smaller length is also true. */
    if (err == 0 && p != NULL && p->synced_len < l->round.newest_len) {
        p->synced_len = l->round.newest_len;
        err = point_header_write(&l->cfg.store, p->number, p);
    }
    if (err < 0)
        log_give_up(l, err);
    apply(l, &l->waiting);
    if (l->round.reaches_image && l->error == 0)
        begin_image_sync(l);
}

static void confirm_points(struct point_log *l)
{
    while (l->first_unconfirmed != 0 && l->first_unconfirmed <= l->round.newest) {
        struct point *p = log_find_number(l, l->first_unconfirmed++);

        if (p != NULL) {
            p->is_confirmed = true;
            log_rewrite_header(l, p);
        }
    }
    if (l->all.count == 0 || l->first_unconfirmed > newest_point(l)->number)
        l->first_unconfirmed = 0;
}

int point_log_synced(struct point_log *l, int err)
{
    const enum sync_job job = l->job;
    const bool has_ended = job == JOB_IMAGE && l->round.is_requested;

    l->job = JOB_NONE;
    if (job == JOB_IMAGE)
        log_note_error(l, err);
    if (l->error < 0)
        return l->error;
    if (job == JOB_RECORDS)
        end_records_sync(l, err);
    else if (job == JOB_IMAGE)
        confirm_points(l);
    else
        thinning_synced(l, err);
    syncs_advance(l);
    return l->error < 0 ? l->error : has_ended;
}
