/* Takes new points, appends records to the newest point, and drops old points. retention.c decides
 * which points to drop, and syncs.c decides when files are synced. point_file.h defines the terms.
 *
 * Invariants:
 *   - Reading a point needs its own file and the newer files. So only the oldest file may simply be
 *     deleted. Any other point is removed by a merge; see merge.c.
 *   - A crash can bring back a deleted file. Recovery starts from the newest confirmed (usable)
 *     point, and must not start from such a file. So a deletion is synced unless a later point is
 *     already confirmed on disk.
 *   - If the old content of a sector cannot be saved, all points are durably dropped before the
 *     sector is overwritten. Otherwise the points would return wrong data for that sector.
 *   - After a sector is saved, or after log_rewrite_header(), writes to the volume wait until the
 *     changed file is synced. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/invariant.h"
#include "mirror/points/impl.h"

int point_log_open(const struct point_log_config *cfg, bool is_trusted, struct point_log **out)
{
    const size_t record_len = point_record_len_max(cfg->store.sector_len);
    struct point_log *l =
        calloc(1, sizeof(*l) + cfg->points_max * sizeof(struct point) +
                      cfg->cache_len * sizeof(struct saved_group) + 3 * record_len);
    int rc;

    if (l == NULL)
        return -ENOMEM;
    l->cfg = *cfg;
    l->disk_room = UINT64_MAX;
    l->all = (struct point_list){ .items = (struct point *)(l + 1), .cap = cfg->points_max };
    l->writer.saved = (struct saved_group *)(l->all.items + cfg->points_max);
    l->record = (uint8_t *)(l->writer.saved + cfg->cache_len);
    l->job.reader = (struct point_reader){ .store = cfg->store, .buffer = l->record + record_len };
    l->sending.reader =
        (struct point_reader){ .store = cfg->store, .buffer = l->record + 2 * record_len };
    rc = log_recover(l, is_trusted);
    if (rc < 0)
        free(l);
    else
        *out = l;
    return rc;
}

void point_log_free(struct point_log *l)
{
    if (l == NULL)
        return;
    forgo_end(l);
    seen_free(l);
    free(l);
}

void log_note_error(struct point_log *l, int err)
{
    if (err < 0 && l->error == 0)
        l->error = err;
}

const struct point_list *point_log_points(const struct point_log *l)
{
    return &l->all;
}

int64_t point_log_interval(const struct point_log *l)
{
    return l->cfg.interval;
}

static int compare_numbers(const void *number, const void *point)
{
    const uint64_t a = *(const uint64_t *)number, b = ((const struct point *)point)->number;

    return (a > b) - (a < b);
}

struct point *log_find_number(const struct point_log *l, uint64_t number)
{
    return bsearch(&number, l->all.items, l->all.count, sizeof(struct point), compare_numbers);
}

void log_set_time(struct point_log *l, mono_ns now)
{
    if (!l->has_now)
        l->newest_at = now;
    l->has_now = true;
    l->now = now;
}

/* Chooses which missing points to fetch next from the other copy, and schedules a review of which
 * points to keep. Call it after each change to the list of points. */
void log_note_change(struct point_log *l)
{
    lacks_review(l);
    l->needs_review = true;
}

/* Flags the time span from `p` to the next point as unreliable, because the wall clock may have
 * jumped in between. The flag affects the ages of points and the search by time, but not their
 * data. So writes need not wait for the header to be synced. */
void log_set_unmeasured(struct point_log *l, struct point *p)
{
    p->is_unmeasured = true;
    IGNORE(point_header_write(&l->cfg.store, p));
}

/* Flags each time span that ends at `p`: that of its neighbour, and that of any older point that links to it. */
void log_set_unmeasured_before(struct point_log *l, const struct point *p)
{
    for (struct point *older = l->all.items; older < p; older++)
        if ((older + 1 == p || older->next == p->number) && !older->is_unmeasured)
            log_set_unmeasured(l, older);
}

void log_insert_before(struct point_log *l, struct point *at, const struct point *p)
{
    memmove(at + 1, at, (size_t)(l->all.items + l->all.count++ - at) * sizeof(*at));
    *at = *p;
    log_note_change(l);
}

uint64_t log_used(const struct point_log *l)
{
    uint64_t used = 0;

    for (size_t i = 0; i < l->all.count; i++)
        used += l->all.items[i].len;
    return used;
}

/* --- Dropping */

void log_drop_at(struct point_log *l, size_t index)
{
    const struct point_store *s = &l->cfg.store;
    struct point *p = &l->all.items[index];

    log_note_error(l, s->io->remove(s->ctx, p->number));
    if (p->number >= l->sending.reader.point.number && p->number <= l->sending.last)
        l->sending.is_outdated = true;
    if (p->number == l->seen.of_file)
        l->seen.of_file = 0;
    memmove(p, p + 1, (--l->all.count - index) * sizeof(*p));
    p->is_compared = false;
    l->has_unsynced_removals = true;
    log_note_change(l);
}

void log_sync_removals(struct point_log *l)
{
    const struct point_store *s = &l->cfg.store;

    if (l->error == 0 && l->has_unsynced_removals)
        log_note_error(l,
                       s->io->sync(s->ctx, (struct point_sync){ .first = 1, .with_names = true }));
    l->has_unsynced_removals = false;
}

/* Deletes the oldest rewind point. A crash can undo an unsynced deletion, which is normally
 * harmless. The deletion is synced in the two cases where it is not:
 *   - No later point is confirmed on disk, so recovery could take this point for the newest.
 *   - A rewind with --no-undo has discarded the point, but its header on disk may not say so
 *     yet. */
void log_drop_oldest(struct point_log *l)
{
    const bool has_successor =
        l->all.items[0].number < l->syncs.confirmed_on_disk && !forgo_may_return(l, l->all.items);

    if (l->job.subject == l->all.items[0].number || l->job.draft.number == l->all.items[0].number)
        job_cancel(l);
    if (!has_successor)
        log_sync_removals(l);
    if (l->error < 0)
        return;
    log_drop_at(l, 0);
    if (l->all.count == 0) {
        l->first_unconfirmed = 0;
        l->leaves_gap = false; /* or the next point would count as compared */
    }
    if (!has_successor)
        log_sync_removals(l);
    DCHECK(has_successor || !l->has_unsynced_removals);
}

/* The current point takes no space, and so is never dropped here. Neither is a point that ends at
 * or after the policy's `pin`. */
bool log_may_drop_oldest(const struct point_log *l)
{
    const struct point *oldest = l->all.items;

    return l->has_policy && l->error == 0 && l->all.count > 0 && oldest->until != 0 &&
           (l->policy.pin == 0 || oldest->until < l->policy.pin);
}

void log_drop_all(struct point_log *l)
{
    while (l->all.count > 0 && l->error == 0)
        log_drop_oldest(l);
    l->first_unsynced = 0;
}

/* Drops a damaged point file and all earlier points, because they cannot be read without that file.
 * The dropped points are later fetched from the other copy. During a rewind, the damage is counted
 * but nothing is dropped: the rewind can still succeed if it reads only later points. */
void log_drop_damaged(struct point_log *l, uint64_t number)
{
    l->damage_count++;
    if (!l->has_policy || l->policy.is_rewinding)
        return;
    while (l->all.count > 0 && l->all.items[0].number <= number && l->error == 0)
        log_drop_oldest(l);
    if (l->all.count > 0)
        log_set_lacks_past(l, l->all.items, l->cfg.gap_len != 0);
    else
        log_drop_all(l);
    point_log_set_absent(l, l->was_absent || l->all.count == 0);
}

/* Handles a record or header that cannot be kept, by dropping all points. A rewind needs its
 * points, so during a rewind the log fails instead. It also fails before the first policy, when it
 * cannot know whether a rewind is under way. */
void log_give_up(struct point_log *l, int err)
{
    if (l->all.count > 0 && (!l->has_policy || l->policy.is_rewinding))
        log_note_error(l, err);
    else
        log_drop_all(l);
    lacks_note_shortage(l);
}

/* Frees disk space after a write has failed with `err` for lack of it. Returns whether the write is
 * worth repeating. */
static bool make_room(struct point_log *l, int err)
{
    if (err != -ENOSPC && err != -EDQUOT)
        return false;
    if (l->job.kind == JOB_FETCH)
        job_cancel(l);
    else if (l->job.kind == JOB_MERGE)
        job_give_up(l);
    else if (l->all.count > 1 && log_may_drop_oldest(l))
        log_drop_oldest(l);
    else
        return false;
    lacks_note_shortage(l);
    return true;
}

void point_log_set_policy(struct point_log *l, const struct point_policy *policy)
{
    l->policy = *policy;
    l->has_policy = l->needs_review = true;
}

void point_log_set_disk_low(struct point_log *l, bool is_low)
{
    l->shortage.is_disk_low = is_low;
    l->shrinks_to = 0;
    if (!is_low)
        return;
    if (l->job.kind == JOB_FETCH)
        job_cancel(l);
    l->shrinks_to = log_used(l) / 8 * 7 + 1;
    lacks_note_shortage(l);
    l->needs_review = true;
}

void point_log_set_disk_room(struct point_log *l, uint64_t bytes)
{
    l->disk_room = bytes;
    /* The pause can last hours, and a user who frees space expects the points back. */
    if (l->shortage.relapses > 0 && bytes / 2 > l->shortage.fetch_room)
        l->shortage.until = MIN(l->shortage.until, l->now);
}

/* --- Points */

static void note_unsynced(struct point_log *l, uint64_t number)
{
    l->first_unsynced = l->first_unsynced == 0 ? number : MIN(l->first_unsynced, number);
}

void log_rewrite_header(struct point_log *l, const struct point *p)
{
    const int rc = point_header_write(&l->cfg.store, p);

    note_unsynced(l, p->number);
    if (rc < 0)
        log_give_up(l, rc);
}

/* A point that a crash has left unconfirmed may lack writes, so it never counts as current. */
const struct point *point_log_current(const struct point_log *l)
{
    const struct point *p = newest_point(l);

    return p != NULL && p->until == 0 && (p->is_confirmed || l->first_unconfirmed != 0) ? p : NULL;
}

static int create_file(const struct point_store *s, const struct point *p)
{
    const int rc = s->io->resize(s->ctx, p->number, 0);

    return rc < 0 ? rc : point_header_write(s, p);
}

/* Truncates the newest file to the end of its records. */
static void remove_padding(struct point_log *l)
{
    const struct point_store *s = &l->cfg.store;
    const struct point *p = newest_point(l);

    /* A failure only wastes space: once the file is closed, readers stop at the length in its
     * header. */
    if (p != NULL && l->writer.padded_len > p->len && s->io->resize(s->ctx, p->number, p->len) == 0)
        l->writer.padded_len = 0;
}

/* Returns whether `since - previous->since` can be trusted as the time between two rewind points.
 * It cannot be trusted in these cases:
 *   - An earlier process created `previous`, so there is no monotonic time to compare with.
 *   - The difference exceeds the elapsed monotonic time by more than 2 * `cfg.interval`. That
 *     suggests that the wall clock has jumped ahead. */
static bool is_measured(const struct point_log *l, const struct point *previous, wall_ns since)
{
    return l->has_taken &&
           since - previous->since <= (int64_t)(l->now - l->newest_at) + 2 * l->cfg.interval;
}

bool point_log_take(struct point_log *l, wall_ns since, uint64_t epoch, mono_ns now)
{
    const struct point_store *s = &l->cfg.store;
    const bool has_gap = l->was_absent || l->leaves_gap;
    const struct point p = { .number = l->last_number + 1 + (has_gap ? l->cfg.gap_len : 0),
                             .since = since,
                             .epoch = epoch,
                             .len = POINT_HEADER_LEN,
                             .is_packed = l->policy.packs,
                             .is_compared = has_gap && !l->was_absent,
                             .lacks_past = l->was_absent };
    struct point *previous;
    int rc;

    log_set_time(l, now);
    forgo_end(l);
    l->last_number = p.number;
    l->was_absent = l->leaves_gap = false;
    if (l->all.count == l->all.cap && log_may_drop_oldest(l))
        log_drop_oldest(l);
    if (l->error < 0 || l->all.count == l->all.cap)
        return false;
    remove_padding(l);
    while ((rc = create_file(s, &p)) < 0 && make_room(l, rc))
        continue;
    if (rc < 0) {
        log_note_error(l, s->io->remove(s->ctx, p.number));
        return false;
    }
    previous = newest_point(l);
    if (previous != NULL)
        previous->is_unmeasured = !is_measured(l, previous, since);
    l->has_taken = true;
    l->newest_at = now;
    log_insert_before(l, l->all.items + l->all.count, &p);
    l->first_unconfirmed = l->first_unconfirmed == 0 ? p.number : l->first_unconfirmed;
    l->has_unsynced_names = true;
    note_unsynced(l, p.number);
    writer_reset(l, &l->writer, p.number);
    if (previous != NULL) {
        /* If the holder has not said when the previous point ended, that point is known to be valid
         * only for its first instant. */
        previous->until = previous->until == 0 ? previous->since : previous->until;
        previous->next = p.number;
        log_rewrite_header(l, previous);
    }
    DCHECK(l->forgoing.covered.count == 0); /* the new point needs every sector saved */
    return l->all.count > 0 && l->error == 0;
}

void log_mark(struct point_log *l, struct point *p, enum point_purpose purpose)
{
    if (!p->is_marked || p->purpose < purpose) {
        p->is_marked = true;
        p->purpose = purpose;
        log_rewrite_header(l, p);
    }
}

int point_log_mark(struct point_log *l, enum point_purpose purpose)
{
    if (point_log_current(l) != NULL)
        log_mark(l, newest_point(l), purpose);
    return l->error;
}

static wall_ns redated(wall_ns time, int64_t step)
{
    return step > INT64_MAX - time ? time : MAX(time + step, 1);
}

int point_log_redate(struct point_log *l, uint64_t number, int64_t step)
{
    struct point *p = log_find_number(l, number);

    if (p == NULL)
        return l->error;
    /* If a rewind point is being fetched from the other node, cancel the fetch. That point would
     * otherwise miss this correction of the timestamps. */
    if (l->job.kind == JOB_FETCH)
        job_cancel(l);
    p->since = redated(p->since, step);
    p->until = p->until == 0 ? 0 : redated(p->until, step);
    p->is_unmeasured = p->is_redated = true;
    log_set_unmeasured_before(l, p);
    log_rewrite_header(l, p);
    return l->error;
}

int point_log_end_current(struct point_log *l, wall_ns until)
{
    struct point *p = newest_point(l);

    if (p != NULL && p->until == 0) {
        p->until = MAX(until, p->since);
        log_rewrite_header(l, p);
    }
    return l->error;
}

/* --- Records */

static uint64_t mask_of(size_t count)
{
    return count >= 64 ? UINT64_MAX : (UINT64_C(1) << count) - 1;
}

static struct saved_group *slot_of(const struct point_log *l, const struct record_writer *w,
                                   uint64_t sector)
{
    const uint64_t group = sector / POINT_RECORD_SECTORS;

    return &w->saved[(group * UINT64_C(0x9e3779b97f4a7c15) >> 32) & (l->cfg.cache_len - 1)];
}

void writer_reset(const struct point_log *l, struct record_writer *w, uint64_t file)
{
    w->file = file;
    w->padded_len = 0;
    memset(w->saved, 0, l->cfg.cache_len * sizeof(*w->saved));
}

uint64_t writer_unsaved(const struct point_log *l, const struct record_writer *w, uint64_t sector,
                        size_t count)
{
    const struct saved_group *slot = slot_of(l, w, sector);
    const uint64_t saved = slot->group == sector / POINT_RECORD_SECTORS ? slot->sectors : 0;

    return ~(saved >> (sector % POINT_RECORD_SECTORS)) & mask_of(count);
}

/* Appends padding to the file, so that the next records do not change its size. That makes syncs
 * faster, because syncing a file that has grown must also wait for the journal of the host's file
 * system. Padding is optional, so errors are ignored. */
void writer_pad(struct point_log *l, struct record_writer *w, const struct point *p)
{
    const struct point_store *s = &l->cfg.store;
    const size_t len = MIN(l->cfg.padding_len, 4 * p->len);

    if (w->padded_len > p->len || len <= POINT_RECORD_HEAD_LEN)
        return;
    memset(l->record, 0, len);
    point_padding_begin(l->record);
    (void)s->io->write(s->ctx, w->file, p->len, slice_of(l->record, len));
    w->padded_len = p->len + len;
}

/* Writes the encoded record into the padding at the end of the file. The space after the record
 * remains padding. The record's head is written last, because another process may be reading the
 * file. If that reader saw the head before the data, it would take the record for corrupt. */
static int write_into_padding(struct point_log *l, struct record_writer *w, uint64_t offset,
                              size_t len)
{
    const struct point_store *s = &l->cfg.store;
    int rc;

    point_padding_begin(l->record + len);
    w->padded_len = MAX(w->padded_len, offset + len + POINT_RECORD_HEAD_LEN);
    rc = s->io->write(s->ctx, w->file, offset + POINT_RECORD_HEAD_LEN,
                      slice_of(l->record + POINT_RECORD_HEAD_LEN, len));
    return rc < 0
               ? rc
               : s->io->write(s->ctx, w->file, offset, slice_of(l->record, POINT_RECORD_HEAD_LEN));
}

/* After an error, the same record can be appended again. */
int writer_append(struct point_log *l, struct record_writer *w, struct point *p,
                  const struct point_record *r)
{
    const struct point_store *s = &l->cfg.store;
    const size_t len = point_record_encode(r, s->sector_len, p, l->record);
    const int rc = p->len + len < w->padded_len
                       ? write_into_padding(l, w, p->len, len)
                       : s->io->write(s->ctx, w->file, p->len, slice_of(l->record, len));
    struct saved_group *slot;

    if (rc < 0)
        return rc;
    p->len += len;
    if (w->saved == NULL)
        return 0;
    l->recorded += len;
    slot = slot_of(l, w, r->sector);
    if (slot->group != r->sector / POINT_RECORD_SECTORS)
        *slot = (struct saved_group){ .group = r->sector / POINT_RECORD_SECTORS };
    slot->sectors |= mask_of(r->count) << (r->sector % POINT_RECORD_SECTORS);
    if (r->data == NULL)
        slot->blanks |= mask_of(r->count) << (r->sector % POINT_RECORD_SECTORS);
    return 0;
}

uint64_t point_log_unsaved(const struct point_log *l, uint64_t sector, size_t count)
{
    return l->all.count == 0
               ? 0
               : writer_unsaved(l, &l->writer, sector, count) & ~forgo_covered(l, sector, count);
}

static bool is_zeros(const uint8_t *bytes, size_t len)
{
    return bytes[0] == 0 && memcmp(bytes, bytes + 1, len - 1) == 0;
}

/* Counts the all-zero sectors that a write fills with data, and adds their size to the `added`
 * field of the newest rewind point.
 *
 * This cannot be done when a sector's old content is saved: some sectors are saved in advance, and
 * then never written. */
void point_log_note_write(struct point_log *l, uint64_t sector, struct slice data)
{
    const size_t len = l->cfg.store.sector_len;
    struct point *newest = newest_point(l);

    for (size_t at = 0; at < data.len && newest != NULL; at += len, sector++) {
        struct saved_group *slot = slot_of(l, &l->writer, sector);
        const uint64_t bit = UINT64_C(1) << (sector % POINT_RECORD_SECTORS);

        if (slot->group == sector / POINT_RECORD_SECTORS && (slot->blanks & bit) != 0 &&
            !is_zeros(data.ptr + at, len)) {
            slot->blanks &= ~bit;
            newest->added += len;
        }
    }
}

static void save_record(struct point_log *l, const struct point_record *r)
{
    int rc;

    while ((rc = writer_append(l, &l->writer, newest_point(l), r)) < 0 && make_room(l, rc))
        continue;
    note_unsynced(l, l->writer.file);
    if (rc < 0)
        log_give_up(l, rc);
    DCHECK(l->error < 0 || l->all.count == 0 || (rc == 0 && l->first_unsynced != 0));
}

/* Each run of sectors becomes one record. A run of zeros has no data, so writing to unused space costs
 * almost nothing. */
int point_log_save(struct point_log *l, uint64_t sector, uint64_t mask, const uint8_t *content)
{
    const size_t len = l->cfg.store.sector_len;

    while (mask != 0 && l->all.count > 0 && l->error == 0) {
        const size_t first = (size_t)__builtin_ctzll(mask);
        const bool are_zeros = content == NULL || is_zeros(content + first * len, len);
        size_t end = first + 1;

        while (end < 64 && (mask >> end & 1) != 0 &&
               (content == NULL || is_zeros(content + end * len, len) == are_zeros))
            end++;
        save_record(l, &(struct point_record){ sector + first, end - first,
                                               are_zeros ? NULL : content + first * len });
        mask &= ~mask_of(end);
    }
    return l->error;
}
