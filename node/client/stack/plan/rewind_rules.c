/* Decides which volumes take part in undoing a rewind, and to which time a rollback rewinds the
 * data. */
#include "node/client/stack/plan/rewind_rules.h"

#include <string.h>

#include "node/shared/object/points_wish.h"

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
    /* Flag the volumes that did not take part in the latest successful rewind. Undoing their own,
     * older rewind would discard everything written to them since then. */
    for (size_t i = 0; i < count; i++)
        volumes[i].is_earlier = volumes[i].ended_at < last_good;
    /* Return false if the latest rewind failed. Each volume remembers only one rewind, so the
     * failed one has overwritten the record of which volumes took part in the previous one. With a
     * single volume, that record is not needed. */
    return count <= 1 || last_failed <= last_good;
}

/* --- Rollbacks with data */

/* Finds the deploy that replaced the target revision. The volumes return to the state that was
 * saved just before that deploy.
 *
 * The search skips two kinds of revision:
 *   - A failed deploy that was rolled back automatically. The target revision kept running after
 *     it, and the data written during that time must be kept.
 *   - A failed rollback that was reverted. It left the data unchanged.
 *
 * There is one exception. If the latest deploy was rolled back automatically, it is chosen when the
 * user named no revision, or when the search finds no other deploy. */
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

static bool asks_for_mirror(const struct str_map *labels)
{
    return points_wish_of(labels).is_to_survive || str_map_get(labels, LABEL_VOLUME_MIRROR) != NULL;
}

static bool is_lowered(const struct str_map *present, const struct str_map *older)
{
    const struct points_wish now = points_wish_of(present), then = points_wish_of(older);

    /* `space` limits the disk space for points. It is 0 if no label sets it, and the limit is then
     * the volume's size. That size is unknown here, so any change to or from 0 is assumed to lower
     * the limit. */
    return points_wish_keep(then) < points_wish_keep(now) || then.space < now.space ||
           (now.space == 0 && then.space != 0) ||
           (asks_for_mirror(present) && !asks_for_mirror(older));
}

const char *rollback_find_lowered(const struct service_list *present,
                                  const struct stack_content *older)
{
    for (size_t i = 0; i < present->count; i++) {
        const struct service_spec *spec = &present->items[i].spec;
        const struct str_map *labels = &(struct str_map){ 0 };

        for (size_t k = 0; k < older->services.count; k++)
            if (strcmp(older->services.items[k].name, spec->name) == 0)
                labels = &older->services.items[k].spec->labels;
        if (spec->task.container != NULL && spec->task.container->mounts.count > 0 &&
            is_lowered(&spec->labels, labels))
            return spec->name;
    }
    return NULL;
}
