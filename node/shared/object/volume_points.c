/* Defines the types for points (saved past states of a volume) and rewinds. Also applies the limits
 * on the age and size of points. */
#include "node/shared/object/volume_points.h"

FIELDS_DEFINE(volume_rewind, VOLUME_REWIND_FIELDS);
FIELDS_DEFINE(good_rewind, GOOD_REWIND_FIELDS);
FIELDS_DEFINE(points_aside, POINTS_ASIDE_FIELDS);
FIELDS_DEFINE(point_pin, POINT_PIN_FIELDS);
FIELDS_ENUM_DEFINE(mark_cause, MARK_CAUSE_LIST);
FIELDS_ENUM_DEFINE(mark_state, MARK_STATE_LIST);
FIELDS_DEFINE(point_mark, POINT_MARK_FIELDS);
FIELDS_DEFINE(volume_points, VOLUME_POINTS_FIELDS);
FIELDS_DEFINE(rewind_target, REWIND_TARGET_FIELDS);
FIELDS_DEFINE(rewind_request, REWIND_REQUEST_FIELDS);
FIELDS_DEFINE(point_span, POINT_SPAN_FIELDS);
FIELDS_DEFINE(point_spans, POINT_SPANS_FIELDS);

struct good_rewind points_last_good_rewind(const struct volume_points *p)
{
    const struct volume_rewind *r = &p->rewind;

    if (id_is_none(&r->id) || r->step != REWIND_NONE || !str_is_empty(r->error))
        return p->earlier_rewind;
    return (struct good_rewind){ r->id, r->since };
}

/* Estimates whether the data that a rewind saves for an undo exceeds the free space. The estimate
 * adds up the bytes changed after each rewind point since `time`. It may be too high, because the
 * same sector can be counted for several points. */
bool points_undo_may_evict(const struct point_spans *volume, wall_ns time, uint64_t volume_size)
{
    uint64_t len = 0;

    for (size_t i = volume->spans.count; i-- > 0;) {
        len += MIN(volume->spans.items[i].changed, volume_size - len);
        if (volume->spans.items[i].since <= time)
            return i > 0 && volume->room != 0 && len > volume->room;
    }
    return false;
}

/* Returns the space limit for a volume's rewind points, in bytes. `keep` is the retention period.
 * `budget` is the limit that the user set, or 0 if there is none. In that case the result is only a
 * minimum: a node may give the points a larger share of its disk. */
static uint64_t space_of(int64_t keep, uint64_t budget, uint64_t volume_size)
{
    if (keep == 0)
        return 0;
    return budget != 0 ? budget : volume_size;
}

bool points_space_shrinks(const struct volume_points *p, uint64_t former, uint64_t budget,
                          uint64_t volume_size)
{
    if (budget == 0)
        return volume_size < former;
    return budget < (former != 0 ? former : MAX(volume_size, p->used_at_most));
}

static bool is_share_aside(const struct points_aside *aside)
{
    return aside->keep != 0 && (aside->budget == 0 || aside->keeps_share);
}

void points_set_limits(struct volume_points *p, int64_t keep, uint64_t budget, uint64_t volume_size,
                       wall_ns now)
{
    struct points_aside *aside = &p->aside;
    /* A lower report of the space in use must not end the grace period by itself, because a new
     * holder may lack points that the other copy has. */
    const bool may_end_aside = budget == 0 || budget != p->budget || keep != p->keep;

    if (p->oldest != 0 && p->keep != 0 &&
        (keep < p->keep || points_space_shrinks(p, p->budget, budget, volume_size))) {
        const bool had_share = p->budget == 0 || is_share_aside(aside);

        if (space_of(p->keep, p->budget, volume_size) >
            space_of(aside->keep, aside->budget, volume_size))
            aside->budget = p->budget;
        aside->keeps_share = had_share && aside->budget != 0;
        aside->keep = MAX(aside->keep, p->keep);
        aside->since = now;
        aside->until = MAX(aside->until, now + MIN(p->keep, INT64_MAX - now));
    }
    if (keep > p->keep)
        p->kept_since = MAX(p->kept_since, now - p->keep);
    if (may_end_aside && keep >= aside->keep &&
        !points_space_shrinks(p, aside->budget, budget, volume_size) &&
        !(aside->keeps_share && points_space_shrinks(p, 0, budget, volume_size)))
        *aside = (struct points_aside){ 0 };
    p->keep = keep;
    p->budget = keep == 0 ? 0 : budget;
}

struct points_command points_command_of(const struct volume_points *p, uint64_t volume_size)
{
    const struct volume_rewind *r = &p->rewind;
    struct points_command command = {
        .keep = MAX(p->keep, p->aside.keep),
        .budget = MAX(space_of(p->keep, p->budget, volume_size),
                      space_of(p->aside.keep, p->aside.budget, volume_size)),
        .mark_at = p->mark_at,
        .follows_disk = (p->keep != 0 && p->budget == 0) || is_share_aside(&p->aside),
        .packs = p->packs,
        .step = r->step
    };

    for (size_t i = 0; i < p->marks.count; i++) {
        const struct point_mark *mark = &p->marks.items[i];

        if (mark->time == p->mark_at)
            command.is_mark_minor = mark->cause == MARK_JOB || mark->cause == MARK_REWIND;
        if (mark->is_replacing && mark->state != MARK_ASKED)
            command.is_replaced = true;
    }
    for (size_t i = 0; i < p->pins.count; i++)
        if (command.target == 0 || p->pins.items[i].time < command.target)
            command.target = p->pins.items[i].time;
    /* `command.target` protects the point at that time, and all later ones, from deletion. During a
     * rewind it also says where to rewind to, so it must be the rewind's time.
     *
     * If a deploy has reserved an earlier point (`pins`), that point is unprotected during the
     * rewind. This risk is accepted so that a rewind need not wait for a deploy. */
    if (r->step != REWIND_NONE)
        command.target = r->is_returning && !r->has_no_undo ? r->undo_point : r->target;
    if (r->step == REWIND_WRITING) {
        command.undo_point = r->undo_point;
        command.has_no_undo = r->has_no_undo;
    }
    return points_are_kept(p) ? command : (struct points_command){ 0 };
}
