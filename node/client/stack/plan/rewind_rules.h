/* node/client/stack/plan/rewind_rules.h - Decides which volumes take part in undoing a rewind, and
 * to which time a rollback rewinds the data. Pure. */
#ifndef NODE_CLIENT_STACK_PLAN_REWIND_RULES_H
#define NODE_CLIENT_STACK_PLAN_REWIND_RULES_H

#include "node/client/stack/plan/point_choice.h"
#include "node/shared/object/answers.h"

/* --- Undoing a rewind */

/* Whether the stored points lack the record of the rewind that an undo would revert. */
bool undo_is_forgotten(const struct volume_points *p);

/* Whether that volume took part in the last successful rewind of any of them. Undoing an older
 * rewind would discard all that was written since. */
bool undo_includes(const struct pasts *all, size_t index);

/* --- Rollbacks with data */

struct rollback_aim {
    uint64_t revision;
    /* The services already have the specs of `revision`, because the last deploy was rolled back
     * automatically. Only the data must be rewound. */
    bool has_specs;
    /* The time to rewind to. A deploy saves a rewind point before it changes any service; this is
     * the time of the point from the deploy being reverted. It is 0 if that deploy saved none. */
    wall_ns time;
};

/* Returns the target of a rollback that also rewinds volumes: the revision for the services, and
 * the time for the data. `asked` is the revision given with --to, or 0. */
struct rollback_aim rollback_aim_find(const struct stack *st, const struct stack_standing *standing,
                                      uint64_t asked);

#endif /* NODE_CLIENT_STACK_PLAN_REWIND_RULES_H */
