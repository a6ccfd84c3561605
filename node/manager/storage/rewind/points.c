/* Records what a volume's holder and mirror report about their points (saved past states).
 *
 * Either node may lack older points, and fetch them from the other node. This file tells callers
 * whether such a transfer is in progress. Until it ends, the sending node must keep its copy of the
 * volume, or those points would be lost. */
#include "base/time/time_text.h"
#include "node/manager/storage/replication/mirror.h"
#include "node/shared/object/points_wish.h"

static bool differs_much(uint64_t a, uint64_t b)
{
    return MAX(a, b) - MIN(a, b) > MAX(a, b) / 8;
}

/* Stores the reported prediction of how far back the volume's points will reach. Small changes are
 * skipped, because each update costs an entry in the Raft log. */
static void follow_prediction(struct volume_points *points, const struct points_status *s)
{
    const int64_t reach = MIN(s->reach, points->keep);
    const bool is_short = reach != 0 && reach < points->keep;

    if (is_short != points_will_fall_short(points) || points->reach > points->keep ||
        differs_much((uint64_t)reach, (uint64_t)points->reach) ||
        (is_short && differs_much(s->needed, points->needed))) {
        points->reach = reach;
        points->needed = is_short ? s->needed : 0;
    }
}

/* Stores an upper bound on the space that the points use. The holder rounds `reported` down by up to
 * a sixteenth. The bound has some slack, because each update costs an entry in the Raft log. */
static void follow_usage(struct volume_points *points, uint64_t reported, uint64_t volume_size)
{
    const uint64_t used = MIN(reported, UINT64_MAX / 2), most = used + used / 16;

    if (most > MAX(points->used_at_most, volume_size) || points->used_at_most > used + used / 3)
        points->used_at_most = most > volume_size ? used + used / 6 : 0;
}

void points_follow_copy(struct volume_mirror *m, const struct mirror_status *s, bool holds)
{
    if (!holds) {
        m->points.mirror_lacks_past = s->points.lacks_past;
    } else if (s->is_serving) {
        m->points.holder_lacks_past = s->points.lacks_past;
        follow_prediction(&m->points, &s->points);
        if (!s->points.lacks_past)
            follow_usage(&m->points, s->points.used, mirror_space(m));
    }
}

/* Whether the holder and the mirror can fetch points from each other. False while they are
 * disconnected, so that nothing waits for points that cannot arrive. */
static bool are_points_exchanged(const struct volume_mirror *m)
{
    return points_are_kept(&m->points) && m->of_holder.is_connected;
}

void points_note_leaving_mirror(struct volume_points *points, struct id node)
{
    points->short_without = points->is_short ? node : (struct id){ "" };
}

bool volume_warn_of_lost_points(const struct volume *v, wall_ns now, struct errmsg *text)
{
    const struct volume_points *points = &v->mirror->points;
    char time[TIME_TEXT_MAX];

    if (!points->is_short)
        return false;
    time_format(points->oldest != 0 ? points->oldest : now, time);
    errmsg_set(text, 0,
               "warning: volume %.100s can now go back only to %s, because %.64s has too little "
               "free space for older points",
               v->name, time, v->node_name);
    return true;
}

bool spare_has_relayed_points(const struct volume_mirror *m)
{
    return m->of_holder.points_shortage != SHORT_OF_NOTHING && !m->spare.lacks_past &&
           m->spare.view.points_shortage == SHORT_OF_NOTHING;
}

/* A copy that gets room first reports that it fetches, so the need lasts until it has done so. */
void points_follow_need(struct volume_mirror *m)
{
    const bool is_holder_shorter = m->of_holder.points_shortage > m->of_mirror.points_shortage;
    const bool is_spare_shorter = m->spare.view.points_shortage > m->of_mirror.points_shortage;

    m->spare.needs_mirror =
        points_are_kept(&m->points) && (is_spare_shorter || m->spare.lacks_past) &&
        (is_holder_shorter || (m->spare.needs_mirror && m->points.holder_lacks_past));
}

bool mirror_has_more_past(const struct volume_mirror *m)
{
    return are_points_exchanged(m) && m->points.holder_lacks_past;
}

bool mirror_fetches_past(const struct volume_mirror *m)
{
    return are_points_exchanged(m) && m->points.mirror_lacks_past;
}
