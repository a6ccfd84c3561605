/* Runs the background jobs of the point log, one at a time:
 *
 *   - merging two points (merge.c)
 *   - measuring the points' files, or checking them for damage (survey.c)
 *   - finding the sectors that a rewind need not save (forgo.c)
 *   - fetching a point from the other copy (transfer.c)
 *
 * Every job except a fetch reads local point files, a few records in each step. A merge and a fetch
 * append records to an output file, the draft, and finish in this order:
 *
 *     sync the records -> write the header -> sync the header -> change the list of points */
#include <stdlib.h>

#include "mirror/points/impl.h"

#define RECORDS_PER_STEP_MAX 64

/* --- The sectors that a job has seen */

void seen_free(struct point_log *l)
{
    free(l->seen.bits);
    l->seen = (struct seen_sectors){ 0 };
}

/* Empties the bitmap in which a job tracks the sectors that it has already seen. Returns false if
 * out of memory. A new bitmap is allocated instead of clearing the old one, so that untouched pages
 * take no memory. */
bool seen_reset(struct point_log *l)
{
    const uint64_t count = l->policy.volume_size / l->cfg.store.sector_len;

    seen_free(l);
    l->seen.bits = calloc(count / 8 + 1, 1);
    l->seen.count = l->seen.bits == NULL ? 0 : count;
    return l->seen.bits != NULL;
}

/* Marks the record's sectors as seen by the job. Returns a mask with a bit set for each sector that
 * had not been seen before. If the volume has grown since the job began, the added sectors always
 * count as unseen. */
uint64_t seen_add(struct point_log *l, const struct point_record *r)
{
    uint64_t added = 0;

    for (size_t i = 0; i < r->count; i++) {
        const uint64_t sector = r->sector + i;
        const uint8_t bit = (uint8_t)(1u << (sector % 8));

        if (sector >= l->seen.count || (l->seen.bits[sector / 8] & bit) == 0)
            added |= UINT64_C(1) << i;
        if (sector < l->seen.count)
            l->seen.bits[sector / 8] |= bit;
    }
    return added;
}

/* --- Beginning and ending */

bool job_may_begin(const struct point_log *l)
{
    return l->job.kind == JOB_NONE && !l->job.is_syncing && l->error == 0 && l->now >= l->read_at;
}

void job_begin(struct point_log *l, enum job_kind kind, uint64_t subject)
{
    struct job *j = &l->job;

    j->kind = kind;
    j->stage = STAGE_COPYING;
    j->subject = subject;
    j->syncs_from = UINT64_MAX;
    j->draft = (struct point){ 0 };
    j->reader.skips_data = kind == JOB_SURVEY || kind == JOB_FORGO;
}

void job_cancel(struct point_log *l)
{
    const struct point_store *s = &l->cfg.store;
    struct job *j = &l->job;
    const struct point *merged = j->kind == JOB_MERGE ? log_find_number(l, j->draft.number) : NULL;

    /* Truncate the records that the cancelled merge has appended. If that fails, they only waste
     * space, because readers stop at the length in the file's header. */
    if (merged != NULL && j->stage != STAGE_SYNCING_HEADER)
        (void)s->io->resize(s->ctx, merged->number, merged->len);
    if (j->kind == JOB_FETCH) {
        log_note_error(l, s->io->remove(s->ctx, j->draft.number));
        l->has_unsynced_removals = true;
    }
    j->kind = JOB_NONE;
    l->needs_review = true;
}

/* Cancels the background job after a failed write, sync or allocation. No merge then starts for
 * `cfg.interval` (normally a minute). If the rewind points exceed their space limit during that
 * pause, space is freed by dropping the oldest ones. */
void job_give_up(struct point_log *l)
{
    job_cancel(l);
    l->merge_at = l->now + (mono_ns)l->cfg.interval;
}

/* --- Reading */

/* Cancels the background job, which could not read file `number`. If the file is damaged, drops the
 * points that need it, unless a rewind may be running. Otherwise the job is repeated later. */
static void fail_reading(struct point_log *l, uint64_t number, int err)
{
    job_cancel(l);
    if (!point_error_is_damage(err)) {
        l->read_at = l->now + (mono_ns)l->cfg.interval / RETRIES_PER_INTERVAL;
        return;
    }
    l->check_below = MIN(l->check_below, number);
    log_drop_damaged(l, number);
}

bool job_read_file(struct point_log *l, uint64_t number)
{
    const int rc = point_reader_start(&l->job.reader, number);

    if (rc < 0)
        fail_reading(l, number, rc);
    return rc == 0;
}

static void end_file(struct point_log *l)
{
    if (l->job.kind == JOB_MERGE) {
        merge_end_file(l);
    } else if (l->job.kind == JOB_SURVEY) {
        survey_end_file(l);
    } else if (l->job.kind == JOB_FORGO) {
        forgo_end_file(l);
    } else {
        l->check_below = MIN(l->check_below, l->job.subject);
        job_cancel(l);
    }
}

static bool is_reading(const struct point_log *l)
{
    const struct job *j = &l->job;

    return j->kind != JOB_NONE && j->kind != JOB_FETCH && !j->is_syncing && !job_wants_sync(l);
}

void job_step(struct point_log *l)
{
    struct job *j = &l->job;

    for (size_t len = 0, n = 0; len < l->cfg.step_len && n < RECORDS_PER_STEP_MAX && is_reading(l);
         n++) {
        struct point_record r;
        const int rc = point_reader_next_in_file(&j->reader, &r);

        if (rc < 0)
            fail_reading(l, j->reader.point.number, rc);
        else if (rc == 0)
            end_file(l);
        else if (j->kind == JOB_MERGE)
            merge_take_record(l, &r);
        else if (j->kind == JOB_SURVEY)
            survey_take_record(l, &r);
        else if (j->kind == JOB_FORGO)
            (void)seen_add(l, &r);
        if (rc > 0 && r.data != NULL && !j->reader.skips_data)
            len += r.count * l->cfg.store.sector_len;
    }
}

/* --- Writing */

/* Appends the record to the job's output file, omitting the sectors that the file already has. */
int job_append(struct point_log *l, const struct point_record *r)
{
    struct record_writer writer = { .file = l->job.draft.number };
    const uint64_t added = seen_add(l, r);
    int rc = 0;

    for (size_t first = 0, end; first < r->count && rc == 0; first = end + 1) {
        for (end = first; end < r->count && (added >> end & 1) != 0;)
            end++;
        if (end > first)
            rc = writer_append(
                l, &writer, &l->job.draft,
                &(struct point_record){
                    r->sector + first, end - first,
                    r->data == NULL ? NULL : r->data + first * l->cfg.store.sector_len });
    }
    return rc;
}

/* Returns whether the job's output file is due for a sync. The file is synced in small portions,
 * because a large sync would compete for the disk with the volume's own flushes. */
bool job_wants_sync(const struct point_log *l)
{
    const struct job *j = &l->job;

    return j->kind != JOB_NONE && (j->stage >= STAGE_SYNCING_RECORDS ||
                                   j->draft.len - j->draft.synced_len >= l->cfg.draft_sync_len);
}

struct point_sync job_begin_sync(struct point_log *l)
{
    struct job *j = &l->job;

    j->is_syncing = true;
    j->syncing_stage = j->stage;
    j->draft.synced_len = j->draft.len;
    return (struct point_sync){ .first = MIN(j->syncs_from, j->draft.number),
                                .last = j->draft.number,
                                .with_names =
                                    j->kind == JOB_FETCH && j->stage == STAGE_SYNCING_RECORDS,
                                .is_background = true };
}

void job_synced(struct point_log *l, int err)
{
    struct job *j = &l->job;

    j->is_syncing = false;
    l->needs_review = true;
    if (j->kind != JOB_NONE && err < 0)
        job_give_up(l);
    if (j->kind == JOB_NONE || j->syncing_stage < STAGE_SYNCING_RECORDS)
        return;
    j->stage = STAGE_SYNCING_HEADER;
    if (j->syncing_stage == STAGE_SYNCING_RECORDS)
        (j->kind == JOB_MERGE ? merge_commit_header : fetch_commit_header)(l);
    else
        (j->kind == JOB_MERGE ? merge_finish : fetch_finish)(l);
}
