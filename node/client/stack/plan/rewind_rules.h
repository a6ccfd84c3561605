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

/* Finds the volumes that took part in the last successful rewind, and sets `is_earlier` on the
 * others. Returns false if that cannot be determined, because a later, failed rewind has
 * overwritten a volume's record. */
bool undo_choose_volumes(struct last_rewind *volumes, size_t count);

/* --- Rollbacks with data */

struct rollback_aim {
    uint64_t revision;
    /* The services already have the specs of `revision`, because the last deploy was rolled back
     * automatically. Only the data must be rewound. */
    bool has_specs;
    /* The time to rewind to. This is when the unwanted deploy saved the state of the volumes as a
     * point. It is 0 if that deploy saved no point. */
    wall_ns time;
};

/* Returns the target of a rollback that also rewinds volumes: the revision for the services, and
 * the time for the data. `asked` is the revision given with --to, or 0. */
struct rollback_aim rollback_aim_find(const struct stack *st, const struct stack_standing *standing,
                                      uint64_t asked);

/* Returns the name (borrowed) of a service that could lose points in a rollback from `present` to
 * `older`, or NULL. A service can lose points if its older spec keeps them for less time, gives
 * them less space, or has no mirror.
 *
 * This matters if the managers run an old version that cannot protect a point from deletion. They
 * apply the lower limits first, which could delete the point that the rewind needs. */
const char *rollback_find_lowered(const struct service_list *present,
                                  const struct stack_content *older);

#endif /* NODE_CLIENT_STACK_PLAN_REWIND_RULES_H */
