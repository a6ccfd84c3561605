/* Chooses which missing rewind points to fetch next from the node with the volume's other copy.
 * transfer.c sends the requests.
 *
 * Points may be missing wherever there is a gap in the numbers of the point files. The gaps are
 * tried in this order:
 *   - First, gaps that are flagged (`lacks_past`), for example after a disconnection. The newest
 *     comes first, because users need recent points most.
 *   - Then the gap before the oldest point.
 *   - Last, gaps left by points that were merged to save space, if there is room for them again.
 *
 * An unflagged gap is skipped if the other node has already been asked about it, if its points have
 * expired, or if they did not fit into the space budget. This node remembers only in memory what it
 * has asked and what did not fit, so it repeats some requests after a restart. */
#include "mirror/points/impl.h"

#define WAITS_PER_INTERVAL 6
#define RELAPSES_MAX       10u
/* A "relapse" is a shortage of disk space soon after a rewind point was fetched, so that the fetch
 * probably caused it. "Soon" means within this many intervals (normally minutes). */
#define RELAPSE_INTERVALS 10
/* A node drain normally waits until the missing points are fetched. It stops waiting after more
 * than this many relapses in a row, because the points evidently do not fit. */
#define AWAITED_RELAPSES 2

static bool has_free_number_before(const struct point_log *l, const struct point *p)
{
    return p->number - 1 != (p == l->all.items ? 0 : p[-1].number);
}

/* Returns whether the other copy may have points directly before `p` that have not expired. */
static bool follows_gap(const struct point_log *l, const struct point *p)
{
    return !p->is_compared && has_free_number_before(l, p) &&
           (!l->has_policy || p->age < l->policy.keep);
}

/* Returns whether the points before `p` were removed to meet a budget that has hardly grown since. */
static bool is_crowded_out(const struct point_log *l, const struct point *p)
{
    return p->crowded_at > l->policy.budget / 4 * 3;
}

static bool is_worth_asking(const struct point_log *l, const struct point *p)
{
    return follows_gap(l, p) && !l->policy.is_rewinding && !is_crowded_out(l, p);
}

/* Returns whether there is room to fetch back rewind points that this node removed to save space.
 * Both the size and the number of the points must be below 3/8 of their limits. Removal starts at
 * 1/2, so the margin keeps fetched points from being removed again at once. */
static bool has_ample_room(const struct point_log *l)
{
    return log_used(l) < l->policy.budget / 8 * 3 && l->all.count < l->all.cap / 8 * 3;
}

static uint64_t choose(const struct point_log *l)
{
    const struct point *items = l->all.items;

    for (size_t i = l->all.count; i-- > 0;)
        if (items[i].lacks_past)
            return items[i].number;
    if (l->all.count > 0 && is_worth_asking(l, items))
        return items[0].number;
    for (size_t i = has_ample_room(l) ? l->all.count : 0; i-- > 0;)
        if (is_worth_asking(l, &items[i]))
            return items[i].number;
    return 0;
}

void lacks_review(struct point_log *l)
{
    const uint64_t lacking = l->cfg.gap_len == 0 ? 0 : choose(l);

    if (lacking != l->fetching.lacking)
        l->fetching = (struct fetching){ .lacking = lacking };
}

/* Returns where to fetch missing rewind points next, or NULL if no fetch is due. The result is a
 * local point, and the missing points belong directly before it. */
struct point *lacks_next(struct point_log *l)
{
    struct point *p = log_find_number(l, l->fetching.lacking);

    if (p == NULL || l->shortage.is_disk_low || l->now < l->shortage.until)
        return NULL;
    if (has_free_number_before(l, p) && l->all.count + 1 < l->all.cap)
        return p;
    lacks_settle(l, p);
    return NULL;
}

bool point_log_lacks_past(const struct point_log *l)
{
    const struct shortage *s = &l->shortage;
    /* Such a copy can ask only after its next point. */
    const bool has_lost_all = l->all.count == 0 && l->last_number != 0 && l->cfg.gap_len != 0;

    return (l->fetching.lacking != 0 || has_lost_all) && !l->fetching.shares_none &&
           !s->is_disk_low && (s->relapses <= AWAITED_RELAPSES || l->now >= s->until);
}

bool point_log_is_short_of_disk(const struct point_log *l)
{
    const struct point *p = log_find_number(l, l->fetching.lacking);

    if (l->all.count == 0)
        return true;
    return (l->shortage.is_disk_low || l->shortage.relapses > AWAITED_RELAPSES) &&
           ((p != NULL && p->lacks_past) || follows_gap(l, l->all.items));
}

bool point_log_is_short_of_budget(const struct point_log *l)
{
    return l->all.count > 0 && follows_gap(l, l->all.items) && is_crowded_out(l, l->all.items);
}

bool point_log_may_miss_before(const struct point_log *l, struct point_name name)
{
    const struct point *p = point_log_find_name(l, name);

    return p == NULL || p->lacks_past || follows_gap(l, p);
}

/* Sets or clears p->lacks_past, which means that points are missing just before `p`. The file's
 * header is rewritten, but not synced. If a crash brings the old header back, the gap in the file
 * numbers still shows that points are missing. */
void log_set_lacks_past(struct point_log *l, struct point *p, bool lacks_past)
{
    if (p->lacks_past != lacks_past) {
        p->lacks_past = lacks_past;
        IGNORE(point_header_write(&l->cfg.store, p));
    }
    log_note_change(l);
}

/* Records that no more rewind points need to be fetched between `p` and the previous local
 * point. */
void lacks_settle(struct point_log *l, struct point *p)
{
    p->is_compared = true;
    log_set_lacks_past(l, p, false);
}

void point_log_note_new_peer(struct point_log *l)
{
    if (l->all.count == 0)
        return;
    l->all.items[0].is_compared = false;
    log_note_change(l);
}

void lacks_compare_anew(struct point_log *l)
{
    for (size_t i = 0; i < l->all.count; i++)
        l->all.items[i].is_compared = false;
    l->shortage = (struct shortage){ .is_disk_low = l->shortage.is_disk_low };
    log_note_change(l);
}

/* Records that disk space is low or exhausted. Each time that this happens soon after a point was
 * fetched, the delay before the next fetch doubles. */
void lacks_note_shortage(struct point_log *l)
{
    struct shortage *s = &l->shortage;
    const mono_ns interval = (mono_ns)l->cfg.interval;

    if (s->fetched_at != 0)
        s->relapses = l->now - s->fetched_at < RELAPSE_INTERVALS * interval
                          ? MIN(s->relapses + 1, RELAPSES_MAX)
                          : 0;
    s->fetched_at = 0;
    s->until = l->now + (interval / WAITS_PER_INTERVAL << s->relapses);
}
