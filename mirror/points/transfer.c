/* Fetches missing rewind points from the other copy of a mirrored volume, and answers that copy's
 * requests for points.
 *
 * Invariants:
 *   - The header of a fetched file is written only after its records and its directory entry are on
 *     disk. Recovery ignores a file without a header, so it never uses a partly fetched file.
 *   - The flag `lacks_past` on a point means that points are missing just before it. If point B has
 *     the flag and point A is fetched into its gap, A gets the flag too, because more points may be
 *     missing before A. The flag of B is cleared only after A is on disk. */
#include "mirror/points/transfer.h"

#include "base/invariant.h"
#include "mirror/points/impl.h"

/* The other node refuses to send rewind points if the two nodes have no point in common. The
 * retry delay doubles after each refusal, at most this many times. The delays add up to about
 * two minutes (twice `cfg.interval`), enough for both nodes to create a new, common point. */
#define REFUSALS_MAX 7u
/* A fetch must not make the disk low on space, because points would then be deleted. The free
 * space is measured only from time to time, so a fetch leaves an eighth of its size as a margin. */
#define MARGIN_DIVISOR 8

/* Returns whether rewind point `a` may be older than rewind point `b`. Use this when the points'
 * file numbers cannot be compared. Epochs are compared first, then timestamps. A volume's epoch
 * rises each time a holder begins to serve, as after a failover or a restart.
 *
 * If the epochs are equal and the timestamps are further apart than the retention time, a clock may
 * have been wrong. The order is then unknown, and the result is true. */
bool log_may_be_earlier(const struct point_log *l, struct point_name a, struct point_name b)
{
    if (a.epoch != b.epoch)
        return a.epoch < b.epoch;
    return a.since < b.since || (uint64_t)a.since - (uint64_t)b.since > (uint64_t)l->policy.keep;
}

static bool has_name(const struct point *p, struct point_name name)
{
    return point_name_equal(name_of(p), name);
}

/* Returns whether `p` is confirmed, or will be after the next syncs. Any other point was left incomplete by a crash,
 * or discarded by a rewind. */
static bool is_whole(const struct point_log *l, const struct point *p)
{
    return p->is_confirmed || (l->first_unconfirmed != 0 && p->number >= l->first_unconfirmed);
}

const struct point *point_log_find_name(const struct point_log *l, struct point_name name)
{
    const struct point *found = NULL;

    for (const struct point *p = l->all.items; p < l->all.items + l->all.count; p++)
        if (has_name(p, name) && (found == NULL || !is_whole(l, found)))
            found = p;
    return found;
}

/* --- The receiver */

void point_log_set_absent(struct point_log *l, bool was_absent)
{
    l->was_absent = was_absent && l->cfg.gap_len != 0;
}

bool point_log_was_absent(const struct point_log *l)
{
    return l->was_absent;
}

void point_log_leave_gap(struct point_log *l)
{
    l->leaves_gap = l->all.count > 0;
}

int point_log_note_deploy(struct point_log *l, struct point_name name)
{
    const struct point *own;

    for (struct point *p = l->all.items; p < l->all.items + l->all.count; p++)
        if (has_name(p, name))
            log_mark(l, p, POINT_FOR_DEPLOY);
    own = point_log_find_name(l, name);
    if (l->cfg.gap_len == 0 || (own != NULL && is_whole(l, own)))
        return l->error;
    for (struct point *p = l->all.items; p < l->all.items + l->all.count; p++) {
        if (own != NULL ? p > own && is_whole(l, p) : log_may_be_earlier(l, name, name_of(p))) {
            log_set_lacks_past(l, p, true);
            break;
        }
    }
    return l->error;
}

static const struct point *first_confirmed_from(const struct point_log *l, uint64_t number)
{
    for (const struct point *p = l->all.items; p < l->all.items + l->all.count; p++)
        if (p->number >= number && p->is_confirmed)
            return p;
    return NULL;
}

/* Returns the lower bound of a request for the points before `lacking`. If that follows incomplete points, the request
 * includes those of deploys, since the other copy may have them whole. */
static struct point_name lower_bound(const struct point_log *l, const struct point *lacking)
{
    struct point_name name =
        lacking == l->all.items ? (struct point_name){ 0 } : name_of(lacking - 1);

    for (const struct point *p = lacking; p != l->all.items && !is_whole(l, --p);)
        if (p->is_marked && p->purpose == POINT_FOR_DEPLOY && p->since > 0)
            name = (struct point_name){ p->since - 1, p->epoch };
    return name;
}

static void postpone(struct point_log *l)
{
    job_cancel(l);
    l->shortage.fetched_at = l->now;
    lacks_note_shortage(l);
}

bool point_fetch_begin(struct point_log *l, struct point_request *out)
{
    struct fetching *f = &l->fetching;
    const struct point *lacking, *shared;

    if (f->lacking == 0 || l->now < f->retry_at || !job_may_begin(l) || !l->has_policy ||
        l->policy.keep == 0)
        return false;
    lacking = lacks_next(l);
    if (lacking == NULL)
        return false;
    shared = first_confirmed_from(l, MAX(lacking->number, f->least_shared));
    if (shared == NULL || shared->number > l->syncs.confirmed_on_disk)
        return false;
    *out = (struct point_request){ f->passed.since != 0 ? f->passed : name_of(lacking),
                                   name_of(shared), lower_bound(l, lacking) };
    l->shortage.fetch_room = l->disk_room;
    job_begin(l, JOB_FETCH, lacking->number);
    l->job.draft = (struct point){ .number = lacking->number - 1,
                                   .next = shared->number,
                                   .len = POINT_HEADER_LEN,
                                   .is_packed = l->policy.packs,
                                   .least_len = lacking->least_len };
    if (seen_reset(l) && l->cfg.store.io->resize(l->cfg.store.ctx, l->job.draft.number, 0) == 0)
        return true;
    postpone(l);
    return false;
}

bool point_fetch_is_open(const struct point_log *l)
{
    return l->job.kind == JOB_FETCH && l->job.stage == STAGE_COPYING;
}

bool point_fetch_is_storing(const struct point_log *l)
{
    return l->job.kind == JOB_FETCH && l->job.stage != STAGE_COPYING;
}

bool point_fetch_wants_more(const struct point_log *l)
{
    return !l->job.is_syncing && !job_wants_sync(l);
}

void point_fetch_cancel(struct point_log *l)
{
    if (point_fetch_is_open(l))
        job_cancel(l);
    l->fetching = (struct fetching){ .lacking = l->fetching.lacking };
}

/* Stores a fetched record. The fetch is abandoned if there is no room for the point. */
void point_fetch_add(struct point_log *l, const struct point_record *r)
{
    const uint64_t former_len = l->job.draft.len;
    const int rc = job_append(l, r);

    l->shortage.fetched_at = l->now;
    l->disk_room -= MIN(l->disk_room, l->job.draft.len - former_len);
    if (rc < 0 || l->disk_room < l->job.draft.len / MARGIN_DIVISOR)
        postpone(l);
    else if (l->job.draft.len > l->policy.budget + l->policy.volume_size)
        point_fetch_end(l, POINT_NONE, NULL);
}

/* Prepares a retry after the other node has rejected a fetch request. Each request must name a
 * rewind point that both nodes have. `tried` is the point that the rejected request named.
 *
 * The retry uses a later point if there is one. Otherwise it uses `tried` again after a growing
 * delay, because the other node may not have created that point yet. */
static void try_next_shared(struct point_log *l, uint64_t tried)
{
    struct fetching *f = &l->fetching;

    f->least_shared = tried + 1;
    if (first_confirmed_from(l, f->least_shared) != NULL || l->first_unconfirmed != 0)
        return;
    f->least_shared = tried;
    f->shares_none = f->refusals == REFUSALS_MAX;
    f->retry_at = l->now + ((mono_ns)l->cfg.interval / RETRIES_PER_INTERVAL << f->refusals);
    f->refusals = MIN(f->refusals + 1, REFUSALS_MAX);
}

/* Prepares to ask for a point older than a duplicate, and returns what the answer counts as. A spare has two senders,
 * whose orders may lead back to the same duplicate. That counts as a refusal, so that no drain waits for ever. */
static enum point_answer pass_over(struct point_log *l, uint64_t duplicate)
{
    struct point *p = log_find_number(l, duplicate);

    for (size_t i = 0; i < l->all.count && l->fetching.passed.since == 0; i++)
        l->all.items[i].is_passed = false;
    if (p->is_passed)
        return POINT_NOT_SHARED;
    p->is_passed = true;
    l->fetching.passed = name_of(p);
    l->fetching.least_shared = p->number;
    return POINT_FAILED;
}

void point_fetch_end(struct point_log *l, enum point_answer answer, const struct point *sent)
{
    struct job *j = &l->job;
    const uint64_t shared = j->draft.next;
    struct point *lacking = log_find_number(l, j->subject);
    const struct point *known = answer == POINT_SENT ? point_log_find_name(l, name_of(sent)) : NULL;
    /* A fetch is needed if it asks for a rewind point that this node missed, or for one older
     * than all local points. Any other fetch is optional: it restores a point that this node
     * removed to save space.
     *
     * An optional fetch is not retried if the other node answers POINT_NOT_SHARED. If it
     * succeeds, the points before the fetched one are not flagged as missing. */
    const bool is_needed = lacking->lacks_past || lacking == l->all.items;

    /* This node may already have the received point, because a wrong clock can make the two
     * nodes order their points differently. Discard the duplicate. If the request was for a gap between two
     * local points, treat that gap as filled. */
    if (known != NULL && is_whole(l, known))
        answer = lacking == l->all.items ? pass_over(l, known->number) : POINT_NONE;
    if (answer == POINT_SENT) {
        point_set_flags(&j->draft, point_flags(sent));
        j->draft.since = sent->since;
        j->draft.until = MAX(sent->until, sent->since);
        j->draft.epoch = sent->epoch;
        j->draft.is_confirmed = true;
        j->draft.lacks_past = is_needed;
        j->draft.least_len += j->draft.len;
        j->stage = STAGE_SYNCING_RECORDS;
        return;
    }
    job_cancel(l);
    if (answer == POINT_NOT_SHARED && is_needed)
        try_next_shared(l, shared);
    else if (answer == POINT_FAILED)
        l->fetching.retry_at = l->now + (mono_ns)l->cfg.interval / RETRIES_PER_INTERVAL;
    else
        lacks_settle(l, lacking);
}

void fetch_commit_header(struct point_log *l)
{
    CHECK(l->job.syncing_stage == STAGE_SYNCING_RECORDS);
    if (point_header_write(&l->cfg.store, &l->job.draft) < 0)
        postpone(l);
}

void fetch_finish(struct point_log *l)
{
    struct point *lacking = log_find_number(l, l->job.subject);

    if (l->all.count == l->all.cap) {
        point_fetch_end(l, POINT_NONE, NULL);
        return;
    }
    if (lacking != l->all.items && l->job.draft.since > lacking->since)
        log_set_unmeasured(l, lacking - 1);
    l->job.kind = JOB_NONE;
    l->recorded += l->job.draft.len;
    log_insert_before(l, lacking, &l->job.draft);
    lacks_settle(l, lacking + 1);
}

/* --- The sender */

bool point_log_may_answer(const struct point_log *l, const struct point_request *request)
{
    for (const struct point *p = l->all.items; p < l->all.items + l->all.count; p++)
        if (is_whole(l, p) && log_may_be_earlier(l, request->after, name_of(p)) &&
            log_may_be_earlier(l, name_of(p), request->before))
            return true;
    return false;
}

static bool leads_to(const struct point_log *l, const struct point *p, const struct point *goal)
{
    while (p != NULL && p->number < goal->number)
        p = log_find_number(l, p->next);
    return p == goal;
}

/* Prepares to send the newest rewind point between `request->after` and `request->before`. It is
 * sent as its differences from `shared`, a newer point that both nodes have.
 *
 * `after` and `before` name points of the requesting node, which this node may lack. If a named
 * point exists here, its position in the list shows which points are older. If it does not,
 * log_may_be_earlier() decides by epoch and timestamp. */
static enum point_answer send_up_to(struct point_log *l, const struct point *shared,
                                    const struct point_request *request, struct point *out)
{
    const struct point *before = point_log_find_name(l, request->before),
                       *after = point_log_find_name(l, request->after), *p = NULL;
    int rc;

    /* The requested point is sent as its differences from the point `shared`. Refuse if:
     *   - `shared` is older than `before`, the upper bound of the request.
     *   - A crash happened before `shared` was confirmed to be on disk, so it may lack some
     *     writes. */
    if ((before != NULL && before > shared) || !is_whole(l, shared))
        return POINT_NOT_SHARED;
    for (size_t i = (size_t)((before != NULL ? before : shared) - l->all.items);
         i-- > 0 && p == NULL;)
        if (is_whole(l, &l->all.items[i]) &&
            (before != NULL || log_may_be_earlier(l, name_of(&l->all.items[i]), request->before)))
            p = &l->all.items[i];
    if (p == NULL ||
        (after != NULL ? p <= after : !log_may_be_earlier(l, request->after, name_of(p))))
        return POINT_NONE;
    if (!leads_to(l, p, shared))
        return POINT_NOT_SHARED;
    /* An older point in its place would leave the receiver no number for this one. */
    if (!p->is_confirmed)
        return POINT_FAILED;
    *out = *p;
    out->is_unmeasured = p->is_unmeasured || !has_name(p + 1, request->before);
    l->sending.last = shared->number;
    l->sending.is_outdated = false;
    rc = point_reader_start(&l->sending.reader, p->number);
    if (rc == 0)
        return POINT_PAUSED;
    if (point_error_is_damage(rc))
        log_drop_damaged(l, p->number);
    return POINT_FAILED;
}

/* Starts to answer the other node's request for a rewind point. `request->shared` names a point
 * that both nodes should have, and every local point with that name is tried. There may be two,
 * because a mirror can create the same point twice while it catches up. A crash may have left
 * the first one incomplete. */
enum point_answer point_send_begin(struct point_log *l, const struct point_request *request,
                                   struct point *out)
{
    enum point_answer answer = POINT_NOT_SHARED;

    for (size_t i = 0; i < l->all.count && answer == POINT_NOT_SHARED; i++)
        if (has_name(&l->all.items[i], request->shared))
            answer = send_up_to(l, &l->all.items[i], request, out);
    return answer;
}

enum point_answer point_send_next(struct point_log *l, struct point_record *out)
{
    struct point_reader *r = &l->sending.reader;
    uint64_t file = r->point.number;
    int rc;

    if (l->sending.is_outdated)
        return POINT_FAILED;
    while ((rc = point_reader_next_in_file(r, out)) == 0 && r->point.next != l->sending.last)
        if ((rc = point_reader_start(r, file = r->point.next)) < 0)
            break;
    if (rc < 0 && point_error_is_damage(rc))
        log_drop_damaged(l, file);
    return rc < 0 ? POINT_FAILED : rc == 0 ? POINT_SENT : POINT_PAUSED;
}
