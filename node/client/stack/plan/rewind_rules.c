/* Makes two decisions about rewinds:
 *   - which volumes `stack rewind --undo` applies to;
 *   - how far back the data goes when a stack is rolled back together with its volumes. */
#include "node/client/stack/plan/rewind_rules.h"

#include <string.h>

/* --- Undoing a rewind */

bool undo_is_forgotten(const struct volume_points *p)
{
    return p->undo_to != 0 && points_last_good_rewind(p).ended_at == 0;
}

bool undo_includes(const struct pasts *all, size_t index)
{
    const struct good_rewind own = points_last_good_rewind(&all->items[index].points);
    struct good_rewind last = { 0 };

    for (size_t i = 0; i < all->count; i++) {
        const struct good_rewind each = points_last_good_rewind(&all->items[i].points);

        if (each.ended_at > last.ended_at)
            last = each;
    }
    return id_equal(&own.id, &last.id);
}

/* --- Rollbacks with data */

/* Chooses the revision that a rollback returns to (the target), and the time for rewinding the
 * volumes. Each deploy first saves a rewind point. The rollback uses the point of the deploy that
 * replaced the target, because that point has the last data that the target wrote.
 *
 * A deploy or rollback that failed and was reverted does not count as replacing the target. The
 * target kept running afterwards, and the data from that period must be kept.
 *
 * There is an exception if the latest deploy was reverted. Its writes are still in the volumes, and
 * the user may want to undo them. The rollback therefore uses that deploy's point if the user named
 * no revision, or if no other deploy has replaced the target. */
struct rollback_aim rollback_aim_find(const struct stack *st, const struct stack_standing *standing,
                                      uint64_t asked)
{
    struct rollback_aim aim = { .revision = asked != 0 ? asked : standing->rollback_to };
    const struct stack_revision *last = NULL, *deploy = NULL;

    for (size_t i = 0; i < st->revisions.count; i++) {
        const struct stack_revision *r = &st->revisions.items[i];

        if (r->state != OUTCOME_ROLLED_BACK || r->cause != STACK_ROLLBACK)
            last = r;
        if (deploy == NULL && r->number > aim.revision && r->state != OUTCOME_ROLLED_BACK)
            deploy = r;
    }
    aim.has_specs = asked == 0 && last != NULL && last->state == OUTCOME_ROLLED_BACK;
    if (aim.has_specs || deploy == NULL)
        deploy = last != NULL && last->number > aim.revision ? last : NULL;
    aim.time = deploy == NULL ? 0 : deploy->point_at;
    return aim;
}
