/* Decides which volumes an undo changes, and whether the points of a volume outlast a rollback. */
#include "node/client/cli/rewind_rules.h"

/* --- Undoing a rewind */

bool undo_choose_volumes(struct last_rewind *volumes, size_t count)
{
    wall_ns last_good = 0, last_failed = 0;

    for (size_t i = 0; i < count; i++) {
        if (!volumes[i].has_failed)
            last_good = MAX(last_good, volumes[i].ended_at);
        else if (volumes[i].can_be_undone)
            last_failed = MAX(last_failed, volumes[i].ended_at);
    }
    /* Undoing an earlier rewind of another volume would discard all that was written to that volume since. */
    for (size_t i = 0; i < count; i++)
        volumes[i].is_earlier = volumes[i].ended_at < last_good;
    /* A rewind that has failed has replaced the record of the rewind before it. A single volume needs
     * no record, because there is nothing to choose. */
    return count <= 1 || last_failed <= last_good;
}

/* --- Rollbacks */

/* While the services go back, the point grows older and their writes add to the points. */
#define ROLLBACK_TIME_NS (15 * 60 * (int64_t)NS_PER_S)

static struct points_limits with_margins(int64_t age, uint64_t size)
{
    return (struct points_limits){ .keep = MAX(age, 0) + ROLLBACK_TIME_NS,
                                   .space = size + size / 4 };
}

struct points_limits points_limits_needed(struct points_limits present, int64_t age, uint64_t size)
{
    const struct points_limits safe = with_margins(age, size);

    return (struct points_limits){ .keep = MIN(present.keep, safe.keep),
                                   .space = MIN(present.space, safe.space) };
}

unsigned points_risks_of(struct points_limits present, int64_t age, uint64_t size)
{
    const struct points_limits safe = with_margins(age, size);

    return (present.keep < safe.keep ? RISK_OF_EXPIRY : 0U) |
           (present.space < safe.space ? RISK_OF_EVICTION : 0U);
}

int64_t point_age_of(const struct point_spans *points, wall_ns time)
{
    for (size_t i = points->spans.count; i-- > 0;) {
        const struct point_span *s = &points->spans.items[i];

        if (s->since <= time && (s->until == 0 || time <= s->until))
            return s->until == 0 ? 0 : MAX(points->now - s->until, 0);
    }
    return -1;
}

/* Returns what is lost while only specs `a` and `b` exist. */
static enum points_loss loss_with(struct volume_use a, struct volume_use b,
                                  const struct points_need *need)
{
    const struct points_wish wish = points_wish_merge(a.points, b.points);

    /* The managers leave a volume as it is while no service mounts it. */
    if (!a.is_mounted && !b.is_mounted)
        return LOSS_OF_NOTHING;
    if (points_wish_keep(wish) == 0)
        return LOSS_OF_POINTS;
    if (need->needs_mirror_label && !a.asks_for_mirror && !b.asks_for_mirror)
        return LOSS_OF_MIRROR;
    if (points_wish_keep(wish) < need->keep)
        return LOSS_OF_TIME;
    return points_wish_space(wish, need->volume_size) < need->space ? LOSS_OF_SPACE
                                                                    : LOSS_OF_NOTHING;
}

/* Returns what `use`, a spec of service `own`, loses. Another service can prevent that loss only if
 * both its specs do, because either service may change first. */
static enum points_loss loss_by(const struct service_change *services, size_t count, size_t own,
                                struct volume_use use, const struct points_need *need)
{
    for (size_t i = 0; i < count; i++)
        if (i != own && loss_with(use, services[i].before, need) == LOSS_OF_NOTHING &&
            loss_with(use, services[i].after, need) == LOSS_OF_NOTHING)
            return LOSS_OF_NOTHING;
    return loss_with(use, (struct volume_use){ 0 }, need);
}

enum points_loss points_loss_of(const struct service_change *services, size_t count,
                                const struct points_need *need, const char **out_service)
{
    /* The specs of the revision come first, because a user looks for the cause there. */
    for (int is_after = 1; is_after >= 0; is_after--) {
        for (size_t i = 0; i < count; i++) {
            const struct volume_use use = is_after ? services[i].after : services[i].before;
            const enum points_loss loss = loss_by(services, count, i, use, need);

            if (loss != LOSS_OF_NOTHING) {
                *out_service = services[i].name;
                return loss;
            }
        }
    }
    return LOSS_OF_NOTHING;
}
