/* node/client/stack/plan/rewind_rules.h - Decides which volumes take part in undoing a rewind, and
 * to which time a rollback rewinds the data. Pure. */
#ifndef NODE_CLIENT_STACK_PLAN_REWIND_RULES_H
#define NODE_CLIENT_STACK_PLAN_REWIND_RULES_H

#include "node/shared/object/answers.h"

/* --- Undoing a rewind */

/* The managers' record of a volume's last rewind. */
struct last_rewind {
    /* When the rewind ended, or 0 if the volume was never rewound. Volumes that were rewound
     * together have the same value. */
    wall_ns ended_at;
    bool has_failed;
    bool can_be_undone; /* the last successful rewind saved the data that it replaced */
    /* Set by undo_choose_volumes() if another volume was successfully rewound more recently. */
    bool is_earlier;
};

/* Sets `is_earlier` on each volume that was left out of the last successful rewind. Returns false
 * if those volumes cannot be identified. That can happen after a failed rewind, because each volume
 * records only its latest rewind. */
bool undo_choose_volumes(struct last_rewind *volumes, size_t count);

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

/* Finds a service whose volumes could lose rewind points in a rollback from `present` to `older`.
 * Returns its name (borrowed), or NULL. The risk arises if the older spec keeps rewind points for
 * less time, gives them less space, or has no mirror.
 *
 * This matters for managers of an old version, which cannot protect a rewind point from deletion.
 * They apply the older spec before rewinding the data, and so might delete the rewind's target. */
const char *rollback_find_lowered(const struct service_list *present,
                                  const struct stack_content *older);

#endif /* NODE_CLIENT_STACK_PLAN_REWIND_RULES_H */
