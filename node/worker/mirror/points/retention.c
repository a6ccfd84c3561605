/* Decides which points to keep, merge or drop. docs/decisions/points.md gives the reasons. The
 * policy sets the retention time (`keep`) and the disk space that the points may use (the budget).
 *
 *   - The oldest point is dropped once the point after it is older than `keep`.
 *   - When half of the budget is used, old points are merged. Points at round times, such as full
 *     hours, and explicitly requested points are kept.
 *   - When the whole budget is used, or disk space is low, points of any age are merged. Those that
 *     free the most space for the least loss of history go first.
 *   - If merging cannot free enough space, the oldest point is dropped.
 *
 * Merging never removes a "precious" point: one taken before a rewind or one of the last deploys.
 *
 * A point's age is computed by adding up the time spans between consecutive points, starting at
 * that point. A span in which the wall clock may have jumped counts as zero, so a jump of the clock
 * never makes a point expire. */
#include "node/worker/mirror/points/impl.h"

#define PRECIOUS_DEPLOYS 5
#define AGE_MAX          (INT64_MAX / 4)
/* Predictions of disk usage normally start once the history is this many intervals long. An
 * interval is the time between two points, usually a minute. */
#define PREDICTION_SPAN_MIN 10
/* The retention rules are applied this many times in each interval. */
#define REVIEWS_PER_INTERVAL 60
/* A merge waits until the file has been closed for `cfg.interval` / READERS_PER_INTERVAL. The delay
 * lets other processes finish reading the file. */
#define READERS_PER_INTERVAL 16

/* The rules for thinning out old points. `age` and `spacing` are in intervals, normally minutes.
 * For example, the first rule keeps one point per 60 minutes among those older than 360 minutes. It
 * keeps the points at full hours, so all volumes of a stack keep the same times. */
static const struct tier {
    int64_t age, spacing;
    double worth; /* the weight of such a point when space is short; an ordinary point has 1 */
} tiers[] = { { 360, 60, 8 }, { 60, 10, 3 } };
#define WORTH_OF_MARK 16.0
/* The points of the last hour are merged last, provided that they fit into half of the budget. To
 * achieve that, merit_of_merging() divides their score by WORTH_OF_LAST_HOUR. LAST_HOUR is in
 * intervals, normally minutes. */
#define LAST_HOUR          61
#define WORTH_OF_LAST_HOUR 1e6

/* --- The age and importance of each point */

static int64_t measured(const struct point *p, wall_ns from, wall_ns to)
{
    return p->is_unmeasured || to < from ? 0 : MIN(to - from, AGE_MAX);
}

/* Returns the time from `p` to the following list entry, p[1]. `next` is the point to which the
 * file of `p` links, and is usually p[1] too. The two differ if p[1] was fetched from the other
 * node, whose clock may have been ahead. The earlier of their times is therefore used. */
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
    /* Do not count a point whose time was corrected after a clock jump. If this copy of the volume
     * missed the correction, it may have the point under both its old and its corrected time, and
     * would count the deploy twice. */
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

/* Sets `is_precious` on every point that could be the oldest, so that no merge removes it. The
 * oldest point is normally first in the list. But if a clock was wrong, a newer point from the
 * other copy may have been inserted ahead of it. */
static void spare_earliest(struct point_log *l)
{
    for (struct point *p = l->all.items, *earliest = p; p < l->all.items + l->all.count; p++) {
        if (p->predecessors == 0 && p->is_confirmed &&
            log_may_be_earlier(l, name_of(p), name_of(earliest))) {
            p->is_precious = true;
            earliest = p;
        }
    }
}

/* Returns whether the oldest point has expired. That point serves rewinds to all times up to the
 * second-oldest point. It is therefore needed until the second-oldest point has reached the
 * retention time, `keep`. */
static bool has_oldest_expired(const struct point_log *l)
{
    const struct point *p = l->all.items;

    return (l->all.count == 1 ? p->age - measured(p, p->since, p->until) : p[1].age) >=
           l->policy.keep;
}

/* --- Space */

struct space {
    /* Sizes in bytes. `used` is the size of all point files. `counted` is the same, minus the
     * points that are kept to undo a rewind. `counted` must stay within `limit`. */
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

/* Estimates how fast the log would grow if all its points were merged, in bytes per nanosecond. The
 * merged log has reached `len` bytes in the time `span`, which gives a mean rate.
 *
 * If recent growth was slower, the recent rate is returned instead. That happens when an
 * application keeps rewriting the same sectors, because each sector takes space only once. */
static double surveyed_rate(const struct point_log *l, uint64_t len, int64_t span)
{
    const struct growth_sample *s = &l->growth.earlier;

    if (l->growth.oldest != l->all.items[0].number || s->span == 0 || s->span >= span)
        return mean_rate(len, span);
    return MIN(mean_rate(len, span), mean_rate(len - MIN(len, s->len), span - s->span));
}

/* Returns the budget, in bytes, that is needed to keep points for the whole retention time.
 *
 * The log now covers the duration `span`, and would take `len` bytes if fully merged. It is assumed
 * to keep growing at `rate`. The growth is capped at the volume's size, because a merged point
 * stores each sector only once. A third is added on top for unmerged points. */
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

/* Returns whether `p` can safely be merged away now. That requires two things:
 *   - The point after `p` is confirmed on disk. Without that, a crash could bring back the deleted
 *     file of `p`, and recovery would mistake it for the newest point.
 *   - Other processes have had time to finish reading the file of `p`. */
static bool is_ripe(const struct point_log *l, const struct point *p)
{
    return p->next != 0 && p->next <= l->syncs.confirmed_on_disk && !forgo_may_return(l, p) &&
           p[1].age >= l->cfg.interval / READERS_PER_INTERVAL;
}

/* Returns the oldest point that the thinning rule `t` removes, or NULL. For example, a rule may
 * keep the points of 9:00 and 10:00. The points in between are then removed, but only once the
 * point of 10:00 is older than `t->age` intervals. */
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
 * A merge frees at most the size of the smaller of its two files. As a result, the last point
 * before a burst of writes is kept, and the points within the burst are removed. If all files are
 * of similar size, older points end up further apart. */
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

/* Returns whether the oldest point takes enough space to be worth dropping. Its cost is its size
 * divided by the time that it covers. That cost must be at least half the average for the whole
 * log. Always returns false for a point with `is_precious`. */
static bool is_oldest_costly(const struct point_log *l, const struct space *s)
{
    const struct point *p = l->all.items;

    return l->all.count > 1 && !p->is_precious &&
           2 * (double)p->len * (double)p->age >= (double)s->counted * (double)(p->age - p[1].age);
}

/* --- Steps */

/* Drops the oldest point, and keeps it from being fetched again. */
static bool drop_oldest(struct point_log *l)
{
    if (!log_may_drop_oldest(l))
        return false;
    log_drop_oldest(l);
    if (l->all.count > 0)
        log_set_lacks_past(l, l->all.items, false);
    return true;
}

/* Call this before removing the point `leaving` to save space. It prevents that point from being
 * fetched back from the other node until the budget grows. The restriction does not apply if the
 * point is removed because the disk is nearly full. */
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

/* Returns a point to merge as a last resort, or NULL. It chooses a point that follows a gap in the
 * history (`lacks_past`), and sets that flag on the next point. Points after a gap are normally
 * kept, but frequent disconnections can create too many of them.
 *
 * A point that has just been fetched is spared unless disk space is low. Otherwise the log would
 * remove it and fetch it again endlessly. */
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

/* Frees space, normally by merging one point. Drops the oldest point instead in these cases:
 *   - Merging cannot bring the log below its limit.
 *   - The fully merged log would still exceed 3/4 of the limit, and is_oldest_costly() is true.
 *
 * The second case is typical of steady writes. Merging would then free little and produce one huge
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
    /* There are two cases in which no merge may start:
     *   - A job has failed recently. If the log is over its limit, drop the oldest point instead.
     *   - `pin` is set, so an operation may be reading the files. Drop the oldest point only if the
     *     log is over its limit and disk space is low as well. */
    if (l->policy.pin != 0 || l->now < l->merge_at)
        return s.counted > s.limit && (l->policy.pin == 0 || l->shrinks_to != 0) &&
               drop_for_space(l, &s);
    return job_may_begin(l) && thin(l, &s);
}

int point_log_step(struct point_log *l, mono_ns now)
{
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
