/* Thins old points once they take half of their budget, by merging their files into an earlier point's.
 *
 * A sector that was written in each of ten minutes then has one record instead of ten. The merged
 * file is written as the draft, in small steps, and replaces the earlier point's file when it is on
 * disk. A crash before the other files are removed leaves points that are still right.
 *
 * Thinning spares the points that cover a round time, so the volumes of a stack keep the same times. */
#include "node/worker/mirror/points/impl.h"

#define RECORDS_PER_STEP 16

/* Among points older than `age`, one point in each `spacing` stays. Both count intervals, normally
 * minutes: after six hours one point an hour stays, and after one hour one in ten minutes. */
static const struct tier {
    int64_t age, spacing;
} tiers[] = { { 360, 60 }, { 60, 10 } };

static bool must_stay(const struct point *p, int64_t spacing)
{
    return p->is_confirmed && (p->is_marked || p->until / spacing * spacing >= p->since);
}

/* Finds the oldest run of points that the tier does not keep. `out_before` and `out_after` get the
 * indexes of the kept points on either side of the run. */
static bool find_run(const struct point_log *l, const struct tier *t, wall_ns now,
                     size_t *out_before, size_t *out_after)
{
    const struct point *items = l->all.items;
    const wall_ns old_before = now - t->age * l->cfg.interval;

    *out_before = 0;
    /* The newest points may still be unsynced, and a merged file must lead to a synced point. */
    for (size_t i = 1; i + 1 < l->all.count && items[i].since < old_before; i++) {
        if (!must_stay(&items[i], t->spacing * l->cfg.interval))
            continue;
        *out_after = i;
        if (i > *out_before + 1)
            return true;
        *out_before = i;
    }
    return false;
}

static void begin(struct point_log *l, const struct point *first, uint64_t next)
{
    const struct point_store *s = &l->cfg.store;
    struct thinning *t = &l->thinning;

    t->is_running = true;
    t->has_read_all = false;
    t->draft = *first;
    t->draft.next = next;
    t->draft.len = POINT_HEADER_LEN;
    t->draft.synced_len = 0;
    writer_reset(l, &t->writer, POINT_DRAFT);
    if (s->io->resize(s->ctx, POINT_DRAFT, 0) < 0 ||
        point_reader_start(&t->reader, first->number) < 0)
        thinning_cancel(l);
}

void thinning_cancel(struct point_log *l)
{
    if (l->thinning.is_running)
        log_note_error(l, l->cfg.store.io->remove(l->cfg.store.ctx, POINT_DRAFT));
    l->thinning.is_running = false;
}

/* Appends those sectors of the record that the draft does not have yet. */
static int copy_record(struct point_log *l, const struct point_record *r)
{
    struct thinning *t = &l->thinning;
    const uint64_t unsaved = writer_unsaved(l, &t->writer, r->sector, r->count);
    int rc = 0;

    for (size_t first = 0, end; first < r->count && rc == 0; first = end + 1) {
        for (end = first; end < r->count && (unsaved >> end & 1) != 0;)
            end++;
        if (end > first)
            rc = writer_append(
                l, &t->writer, &t->draft,
                &(struct point_record){
                    r->sector + first, end - first,
                    r->data == NULL ? NULL : r->data + first * l->cfg.store.sector_len });
    }
    return rc;
}

static int copy_next(struct point_log *l)
{
    struct thinning *t = &l->thinning;
    struct point_record record;
    const int rc = point_reader_next_in_file(&t->reader, &record);

    if (rc != 0)
        return rc < 0 ? rc : copy_record(l, &record);
    if (t->reader.point.next < t->draft.next)
        return point_reader_start(&t->reader, t->reader.point.next);
    /* After a crash, an earlier merge may have made the chain skip the point that was to follow. */
    t->draft.next = t->reader.point.next;
    t->draft.synced_len = 0;
    t->has_read_all = true;
    return point_header_write(&l->cfg.store, POINT_DRAFT, &t->draft);
}

/* The draft is synced in small portions, because the writes of a flush compete with that sync for the disk. */
bool thinning_wants_sync(const struct point_log *l)
{
    const struct thinning *t = &l->thinning;

    return t->is_running &&
           (t->has_read_all || t->draft.len - t->draft.synced_len >= l->cfg.draft_sync_len);
}

bool thinning_step(struct point_log *l, wall_ns now)
{
    struct thinning *t = &l->thinning;
    const bool is_tight = log_used(l) > l->policy.budget / 2 || l->all.count > l->all.cap / 2;
    size_t before, after;

    if (t->is_syncing || now < t->retry_at)
        return false;
    for (size_t i = 0; i < ARRAY_LEN(tiers) && l->has_policy && is_tight && !t->is_running; i++)
        if (find_run(l, &tiers[i], now, &before, &after))
            begin(l, &l->all.items[before], l->all.items[after].number);
    for (int i = 0; i < RECORDS_PER_STEP && t->is_running && !thinning_wants_sync(l); i++) {
        if (copy_next(l) < 0) {
            thinning_cancel(l);
            t->retry_at = now + tiers[0].spacing * l->cfg.interval;
        }
    }
    return t->is_running && !thinning_wants_sync(l);
}

void thinning_synced(struct point_log *l, int err)
{
    const struct point_store *s = &l->cfg.store;
    struct thinning *t = &l->thinning;
    struct point *first = log_find_number(l, t->draft.number);
    size_t index;

    if (err < 0)
        thinning_cancel(l);
    if (!t->is_running || !t->has_read_all)
        return;
    /* The new name must be on disk before the merged files go, or a crash would break the chain. */
    t->is_running = false;
    log_note_error(l, s->io->replace(s->ctx, t->draft.number));
    if (l->error == 0)
        log_note_error(l,
                       s->io->sync(s->ctx, (struct point_sync){ .first = 1, .with_names = true }));
    *first = t->draft;
    index = (size_t)(first - l->all.items) + 1;
    while (l->error == 0 && l->all.items[index].number < t->draft.next)
        log_drop_at(l, index);
}
