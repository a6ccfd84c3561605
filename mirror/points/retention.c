/* Decides which rewind points to keep, merge or drop. See docs/decisions/points.md for the reasons.
 *
 * Each point has a file with the old contents of the sectors that were overwritten before the next
 * point. Together these files form the "log". Merging a point removes it, and folds its file into
 * the previous point's file. That saves space, because a sector in both files is then stored only
 * once.
 *
 * The policy sets the retention time (`keep`) and the disk space for the log (the budget):
 *   - The oldest point is dropped once the point after it is older than `keep`.
 *   - When half of the budget is used, old points are merged. Points at round times, such as full
 *     hours, and explicitly requested points are kept.
 *   - When the whole budget is used, or disk space is low, points of any age are merged. Those that
 *     free the most space for the least loss of history go first.
 *   - If merging cannot free enough space, the oldest point is dropped.
 *
 * Rewinds and deploys first save a point, so that they can be undone. The points saved by rewinds
 * and by the last few deploys are "precious": merging never removes them.
 *
 * A point's age is the sum of the time spans between consecutive points, from itself to the
 * present. A span counts as zero if the wall clock may have jumped during it. So setting the
 * clock far ahead does not make points expire. */
#include "base/invariant.h"
#include "mirror/points/impl.h"

#define PRECIOUS_DEPLOYS 5
#define AGE_MAX          (INT64_MAX / 4)
/* Predictions of disk usage normally start once the history is this many intervals long. An
 * interval is the time between two points, usually a minute. */
#define PREDICTION_SPAN_MIN 10
/* The retention rules are applied this many times in each interval, and also after each change to
 * the list of points. */
#define REVIEWS_PER_INTERVAL 60
/* Sets the delay between closing a rewind point's file and merging it: `cfg.interval` divided by
 * this number. The delay lets other processes finish reading the file. */
#define READERS_PER_INTERVAL 16

/* The rules for thinning out old points. `age` and `spacing` are in intervals, normally minutes.
 * For example, the first rule keeps one point per 60 minutes among those older than 360 minutes. It
 * keeps the points at full hours, so all volumes of a stack keep the same times. */
static const struct tier {
    int64_t age, spacing;
    double worth; /* the weight of such a point when space is short; an ordinary point has 1 */
} tiers[] = { { 360, 60, 8 }, { 60, 10, 3 } };
#define WORTH_OF_MARK 16.0
/* When space is short, the rewind points of the last hour are the last to be merged away. LAST_HOUR
 * is that period in intervals (normally minutes). merit_of_merging() multiplies the importance of
 * these points by WORTH_OF_LAST_HOUR.
 *
 * Large points do not get this protection. A point is large if merging it would free more than
 * budget / 2 / LAST_HOUR bytes: an hour of such points would fill over half of the space budget. */
#define LAST_HOUR          61
#define WORTH_OF_LAST_HOUR 1e6

/* --- The age and importance of each point */

static int64_t measured(const struct point *p, wall_ns from, wall_ns to)
{
    return p->is_unmeasured || to < from ? 0 : MIN(to - from, AGE_MAX);
}

/* Returns the time from rewind point `p` to p[1], the point that follows it in the list.
 *
 * `next` is the point to which the file of `p` links. That is normally p[1] too. But p[1] may have
 * been fetched from the other node, and inserted between `p` and `next`. The other node's clock may
 * have been ahead, so the timestamp of p[1] is capped at that of `next`. */
static int64_t time_to_neighbour(const struct point *p, const struct point *next)
{
    return measured(p, p->since, next == NULL ? p[1].since : MIN(p[1].since, next->since));
}

struct deploys {
    wall_ns times[PRECIOUS_DEPLOYS];
    size_t count;
};

/* Returns whether `p` was taken for one of the last PRECIOUS_DEPLOYS deploys. Call it for each
 * point that was taken for a deploy, newest first; `d` collects the deploys seen so far.
 *
 * Two points can have the same time after a failover, or after a mirror has caught up. Only the
 * later one in the list counts, as in points_find(). */
static bool is_of_last_deploys(struct deploys *d, const struct point *p)
{
    for (size_t i = 0; i < d->count; i++)
        if (d->times[i] == p->since)
            return false;
    if (d->count == PRECIOUS_DEPLOYS)
        return false;
    /* A point whose timestamp was corrected after a clock jump is protected, but uses up none of
     * the PRECIOUS_DEPLOYS places. The list may contain that point twice: as taken here with the
     * old timestamp, and as fetched from the other node with the corrected one. One deploy would
     * then use two places. */
    if (!p->is_redated)
        d->times[d->count++] = p->since;
    return true;
}

static void assess(struct point_log *l)
{
    struct point *items = l->all.items;
    struct deploys deploys = { 0 };

    for (size_t i = l->all.count; i-- > 0;) {
        struct point *p = &items[i], *next = log_find_number(l, p->next);

        p->age = i + 1 == l->all.count ? (int64_t)MIN(l->now - l->newest_at, (mono_ns)AGE_MAX)
                                       : MIN(p[1].age + time_to_neighbour(p, next), AGE_MAX);
        p->is_precious = p->is_confirmed && p->is_marked && p->purpose != POINT_FOR_JOB &&
                         (is_undo_point(p) || is_of_last_deploys(&deploys, p));
        p->predecessors = 0;
        if (next != NULL) {
            next->predecessors++;
            next->predecessor = p->number;
        }
    }
}

/* Keeps merges from removing the oldest point, because that would shorten the history. The oldest
 * point is normally first in the list, and the first entry is never merged away. But a wrong clock
 * can cause a newer point, fetched from the other node, to be inserted before it. A promoted mirror
 * may also announce an older point to a copy that has lost it, and has taken a newer one. So this function sets
 * `is_precious` on later entries that could be the oldest. */
static void spare_earliest(struct point_log *l)
{
    for (struct point *p = l->all.items, *earliest = p; p < l->all.items + l->all.count; p++) {
        if ((p->predecessors == 0 || p->epoch < earliest->epoch) && p->is_confirmed &&
            log_may_be_earlier(l, name_of(p), name_of(earliest))) {
            p->is_precious = true;
            earliest = p;
        }
    }
}

/* Returns whether the oldest point, A, has expired. A is the latest saved state until the next
 * point, B, begins. The history must reach back for the whole retention time (`keep`), so A expires
 * only when B has reached that age. If there is no B, A expires when the time `keep` has passed
 * since A's end. */
static bool has_oldest_expired(const struct point_log *l)
{
    const struct point *p = l->all.items;

    return (l->all.count == 1 ? p->age - measured(p, p->since, p->until) : p[1].age) >=
           l->policy.keep;
}

/* --- Space */

struct space {
    /* Sizes in bytes. `used` is the size of all point files, and `counted` is the part that must
     * stay within `limit`. Each rewind first saves a point for `--undo`; such points are excluded
     * from `counted`. */
    uint64_t used, counted, limit;
    /* An upper bound on what `counted` would be if all points were merged. It is computed from the
     * file sizes alone; survey.c gets a better figure by reading the files. */
    uint64_t least_at_most;
};

static uint64_t whole_volume_len(const struct point_log *l)
{
    const uint64_t size = l->policy.volume_size;

    return POINT_HEADER_LEN + size + size / l->cfg.store.sector_len * POINT_RECORD_HEAD_LEN;
}

static struct space space_of(const struct point_log *l)
{
    struct space s = { .limit = l->policy.budget };
    uint64_t section = 0;

    for (size_t i = l->all.count; i-- > 0;) {
        const struct point *p = &l->all.items[i];

        s.used += p->len;
        section += is_undo_point(p) ? 0 : p->len;
        if (p->is_precious || i == 0) {
            s.counted += section;
            s.least_at_most += MIN(section, whole_volume_len(l));
            section = 0;
        }
    }
    if (l->shrinks_to != 0)
        s.limit = MIN(s.limit, l->shrinks_to - MIN(l->shrinks_to, s.used - s.counted));
    return s;
}

static bool has_survey(const struct point_log *l, const struct space *s)
{
    return l->survey.is_valid && l->recorded - l->survey.recorded <= s->limit / 8 &&
           l->all.items[0].age / 2 <= l->survey.span;
}

static uint64_t least_len(const struct point_log *l, const struct space *s)
{
    return l->survey.is_valid ? MIN(s->least_at_most, l->all.items[0].least_len) : s->least_at_most;
}

static double mean_rate(uint64_t len, int64_t span)
{
    return (double)len / (double)MAX(span, 1);
}

/* Estimates how fast the point files would grow if they were fully merged, in bytes per nanosecond.
 * Returns the lower of two rates:
 *   - the average over the whole history (`len` / `span`);
 *   - the rate since an earlier measurement, if a usable one exists.
 *
 * The second rate can be lower because a merged file stores each sector only once. Growth therefore
 * slows down when an application keeps rewriting the same sectors. */
static double surveyed_rate(const struct point_log *l, uint64_t len, int64_t span)
{
    const struct growth_sample *s = &l->growth.earlier;

    if (l->growth.oldest != l->all.items[0].number || s->span == 0 || s->span >= span)
        return mean_rate(len, span);
    return MIN(mean_rate(len, span), mean_rate(len - MIN(len, s->len), span - s->span));
}

/* Returns how many bytes are needed to keep rewind points for the whole retention time.
 *
 * The existing points cover the duration `span`, and would take `len` bytes if fully merged. The
 * estimate assumes further growth at `rate`. That growth is capped at the volume's size, because a
 * merged file stores each sector only once. The total is then raised by one third to allow for
 * unmerged points. */
static double budget_for(const struct point_log *l, uint64_t len, int64_t span, double rate)
{
    const double at_this_rate = (double)len + rate * (double)(l->policy.keep - span);

    return MAX((double)len, MIN(at_this_rate, (double)(len + whole_volume_len(l)))) * 4 / 3;
}

static bool may_predict(const struct point_log *l, const struct space *s)
{
    return l->all.items[0].age >= MIN(PREDICTION_SPAN_MIN * l->cfg.interval, l->policy.keep / 2) ||
           s->counted > s->limit;
}

static bool wants_survey(const struct point_log *l, const struct space *s)
{
    const int64_t span = l->all.items[0].age;

    return may_predict(l, s) && !has_survey(l, s) &&
           budget_for(l, s->least_at_most, span, mean_rate(s->least_at_most, span)) >
               (double)s->limit;
}

/* Predicts how much history fits into the budget, and what budget the full retention time would
 * need. Stores both in `l->summary`. Keeps the old values if the files must first be measured again
 * (see survey.c). */
static void predict(struct point_log *l, const struct space *s)
{
    const int64_t span = l->all.items[0].age;
    const bool uses_survey = has_survey(l, s);
    const uint64_t len = uses_survey ? least_len(l, s) : s->least_at_most;
    const int64_t surveyed = uses_survey ? MIN(span, l->survey.span) : span;
    const double rate = uses_survey ? surveyed_rate(l, len, surveyed) : mean_rate(len, span);
    const double needed = budget_for(l, len, surveyed, rate), budget = (double)l->policy.budget;
    const double room = budget * 3 / 4;
    const double at_this_rate = room > (double)len && rate > 0
                                    ? (double)surveyed + (room - (double)len) / rate
                                    : (double)surveyed * room / (double)MAX(len, 1u);

    if (!may_predict(l, s) || wants_survey(l, s))
        return;
    l->summary.needed = (uint64_t)needed;
    l->summary.reach = needed <= budget || at_this_rate >= (double)l->policy.keep
                           ? l->policy.keep
                           : MAX((int64_t)at_this_rate, 1);
}

/* --- Choosing a victim */

static bool is_of_round_time(const struct point_log *l, const struct point *p, const struct tier *t)
{
    const int64_t spacing = t->spacing * l->cfg.interval;

    return p->is_confirmed && p->until / spacing * spacing >= p->since;
}

/* Returns whether `p` is eligible to be merged into its predecessor. The caller must not pass the
 * oldest point. */
static bool can_be_merged(const struct point *p)
{
    return !p->is_precious && !p->lacks_past && p->predecessors <= 1;
}

/* Returns whether a merge can safely delete the file of rewind point `p` now. The conditions are:
 *   - The next point is recorded on disk as complete ("confirmed"). A crash can undo the deletion,
 *     and recovery must not then mistake `p` for the newest point.
 *   - If a rewind has discarded `p`, that fact is on disk too; see forgo_may_return().
 *   - Other processes have had time to finish reading the file. */
static bool is_ripe(const struct point_log *l, const struct point *p)
{
    return p->next != 0 && p->next <= l->syncs.confirmed_on_disk && !forgo_may_return(l, p) &&
           p[1].age >= l->cfg.interval / READERS_PER_INTERVAL;
}

/* Returns the oldest rewind point that the retention rule `t` removes, or NULL. For example, an
 * hourly rule keeps the points of 9:00 and 10:00. The points in between are removed, but only once
 * the point of 10:00 is older than the rule's minimum age. */
static const struct point *find_surplus(const struct point_log *l, const struct tier *t)
{
    const struct point *items = l->all.items, *first = NULL;

    for (size_t i = 1; i + 1 < l->all.count && items[i].age > t->age * l->cfg.interval; i++) {
        const struct point *p = &items[i];

        if (can_be_merged(p) && !(p->is_confirmed && p->is_marked) && !is_of_round_time(l, p, t))
            first = first == NULL ? p : first;
        else if (first != NULL)
            return is_ripe(l, first) ? first : NULL;
    }
    return NULL;
}

/* Returns a score for removing `p` by a merge; the point with the highest score is removed first.
 * The score rises with the space freed and with the point's age. It falls with the gap that would
 * be left in the history, and with the point's importance.
 *
 * A merge joins the files of `p` and the previous point, and frees only the sectors stored in both.
 * It thus frees at most the size of the smaller file. Points within a burst of writes score high,
 * because both files are large. The last point before the burst scores low, and is kept. If all
 * files are of similar size, older points end up further apart. */
static double merit_of_merging(const struct point_log *l, const struct point *p)
{
    const double freed =
        (double)(p->predecessors == 0 ? p->len
                                      : MIN(p->len, log_find_number(l, p->predecessor)->len));
    const double gap = (double)(p[-1].age - p[1].age + l->cfg.interval);
    double worth = 1;

    for (size_t i = ARRAY_LEN(tiers); i-- > 0;)
        worth = is_of_round_time(l, p, &tiers[i]) ? tiers[i].worth : worth;
    if (p->is_marked)
        worth = WORTH_OF_MARK;
    if (p->age <= LAST_HOUR * l->cfg.interval && freed * LAST_HOUR <= (double)l->policy.budget / 2)
        worth *= WORTH_OF_LAST_HOUR;
    return freed * (double)(p->age + l->cfg.interval) / (gap * gap * worth);
}

/* Returns the best point to merge now, or NULL. Sets `*out_waits` if merging some other point would
 * free space, but is not safe yet (see is_ripe()). */
static const struct point *find_victim(const struct point_log *l, bool *out_waits)
{
    const struct point *best = NULL;
    double best_merit = 0;
    uint64_t unripe_len = 0;

    for (size_t i = 1; i < l->all.count; i++) {
        const struct point *p = &l->all.items[i];
        double merit;

        if (!can_be_merged(p))
            continue;
        if (!is_ripe(l, p)) {
            unripe_len += MIN(p->len, p[-1].len) - POINT_HEADER_LEN;
        } else if ((merit = merit_of_merging(l, p)) > best_merit) {
            best = p;
            best_merit = merit;
        }
    }
    *out_waits = unripe_len > 0;
    /* If much larger points can be merged soon, wait for those instead of giving up a small one. */
    return best != NULL && unripe_len / 8 > MIN(best->len, best[-1].len) ? NULL : best;
}

/* Returns whether the oldest rewind point takes enough space to be worth dropping. That is the case
 * if it uses at least half as many bytes per second of history as the log does on average. Always
 * returns false for a point that is protected from merging (`is_precious`). */
static bool is_oldest_costly(const struct point_log *l, const struct space *s)
{
    const struct point *p = l->all.items;

    return l->all.count > 1 && !p->is_precious &&
           2 * (double)p->len * (double)p->age >= (double)s->counted * (double)(p->age - p[1].age);
}

/* --- Steps */

/* Deletes the oldest rewind point and returns true. Returns false if the point may not be deleted
 * yet.
 *
 * Also clears `lacks_past` on the new oldest point. That flag requests earlier points from the
 * other node, but those are no longer wanted. */
static bool drop_oldest(struct point_log *l)
{
    if (!log_may_drop_oldest(l))
        return false;
    log_drop_oldest(l);
    if (l->all.count > 0)
        log_set_lacks_past(l, l->all.items, false);
    return true;
}

/* Records that the rewind point `leaving` is about to be removed to meet the space budget. It will
 * be fetched back from the other node only after the budget has grown. That restriction is skipped
 * if the cause is a nearly full disk instead of the budget. */
static void note_crowding(struct point_log *l, const struct space *s, const struct point *leaving)
{
    const size_t next = (size_t)(leaving - l->all.items) + 1;

    if (next < l->all.count)
        l->all.items[next].crowded_at = s->limit < l->policy.budget ? 0 : s->limit;
}

static bool drop_for_space(struct point_log *l, const struct space *s)
{
    note_crowding(l, s, l->all.items);
    return drop_oldest(l);
}

static void merge_for_space(struct point_log *l, const struct space *s, const struct point *victim)
{
    note_crowding(l, s, victim);
    merge_begin(l, victim);
}

/* Chooses a rewind point to merge as a last resort, or returns NULL.
 *
 * The candidates are the points that follow a gap in the history (`lacks_past`). They are normally
 * kept, because they show where points must still be fetched from the other node. But each
 * disconnection can add such a point, so they can pile up. The gap stays marked: this function sets
 * `lacks_past` on the point after the chosen one.
 *
 * A point just fetched from the other node is chosen only if disk space is low. This avoids an
 * endless cycle of removing and fetching it. */
static const struct point *find_lacking_victim(struct point_log *l)
{
    for (struct point *p = l->all.items + 1; p + 1 < l->all.items + l->all.count; p++) {
        const bool may_go =
            p->predecessors == 1 ||
            (p->predecessors == 0 && (l->shrinks_to != 0 || p->number != l->fetching.lacking));

        if (p->lacks_past && !p->is_precious && may_go && is_ripe(l, p)) {
            log_set_lacks_past(l, p + 1, true);
            return p;
        }
    }
    return NULL;
}

/* Frees space, normally by merging one rewind point into an older one. Drops the oldest point
 * instead in these cases:
 *   - No point can be merged, now or soon.
 *   - The files would exceed their space limit even if fully merged.
 *   - The fully merged files would exceed 3/4 of the limit, and the oldest point is large enough to
 *     be worth dropping; see is_oldest_costly().
 *
 * The last case is typical of steady writes. Merging would then free little and produce one huge
 * point. Dropping that point later would lose the whole history at once. */
static bool relieve_pressure(struct point_log *l, const struct space *s)
{
    const uint64_t least = least_len(l, s);
    const struct point *victim;
    bool waits;

    if (least > s->limit || (least > s->limit / 4 * 3 && is_oldest_costly(l, s)))
        return drop_for_space(l, s);
    victim = find_victim(l, &waits);
    if (victim == NULL && !waits)
        victim = find_lacking_victim(l);
    if (victim != NULL)
        merge_for_space(l, s, victim);
    return victim != NULL || (!waits && drop_for_space(l, s));
}

static bool thin(struct point_log *l, const struct space *s)
{
    const bool is_tight = s->counted > s->limit / 2 || l->all.count > l->all.cap / 2;
    const struct point *victim = NULL;

    for (size_t i = 0; i < ARRAY_LEN(tiers) && is_tight && victim == NULL; i++)
        victim = find_surplus(l, &tiers[i]);
    if (victim == NULL && l->all.count > l->all.cap / 4 * 3)
        victim = find_victim(l, &(bool){ false });
    if (victim != NULL)
        merge_for_space(l, s, victim);
    else if (wants_survey(l, s))
        survey_begin(l);
    else if (s->counted > s->limit)
        return relieve_pressure(l, s);
    else if (!is_tight)
        seen_free(l);
    return l->job.kind != JOB_NONE || victim != NULL;
}

/* Applies the retention rules once, and returns whether it has dropped a point or begun a job.
 * Drops at most one point, because removing a large file takes time. */
static bool review(struct point_log *l)
{
    struct space s;

    assess(l);
    spare_earliest(l);
    lacks_review(l);
    s = space_of(l);
    l->summary.used = s.used;
    if (l->all.count == 0 || !l->has_policy) {
        l->summary = (struct point_summary){ .used = s.used };
        return false;
    }
    if (l->policy.keep == 0) {
        log_drop_oldest(l);
        return true;
    }
    if (forgo_drop_oldest(l) || (has_oldest_expired(l) && drop_oldest(l)))
        return true;
    predict(l, &s);
    /* Do not start a merge in these two cases:
     *   - A background job has failed recently. If the rewind points exceed their space limit, drop
     *     the oldest one instead.
     *   - A rewind or other operation has reserved points (`pin`), and may be reading their files.
     *     Drop the oldest point only if the limit is exceeded and disk space is also low. */
    if (l->policy.pin != 0 || l->now < l->merge_at)
        return s.counted > s.limit && (l->policy.pin == 0 || l->shrinks_to != 0) &&
               drop_for_space(l, &s);
    return job_may_begin(l) && thin(l, &s);
}

int point_log_step(struct point_log *l, mono_ns now)
{
    /* This judges the calls since the last step, before a review relies on their results. */
    if (DCHECK_IS_ON)
        log_check_invariants(l);
    log_set_time(l, now);
    if (l->policy.pin != 0 && l->job.kind == JOB_MERGE)
        job_cancel(l);
    forgo_step(l);
    if (l->error == 0 && (l->needs_review || now >= l->review_at)) {
        l->review_at = now + (mono_ns)l->cfg.interval / REVIEWS_PER_INTERVAL;
        l->needs_review = false;
        if (review(l))
            l->needs_review = l->needs_review || l->job.kind == JOB_NONE;
        else if (job_may_begin(l))
            l->shrinks_to = 0;
    }
    if (l->check_below != 0 && !l->needs_review && job_may_begin(l))
        check_next_file(l);
    job_step(l);
    if (l->error < 0)
        return l->error;
    return l->needs_review || (l->job.kind != JOB_NONE && l->job.kind != JOB_FETCH &&
                               !l->job.is_syncing && !job_wants_sync(l));
}

struct point_summary point_log_summary(const struct point_log *l)
{
    return l->summary;
}
