/* node/client/stack/plan/rewind_rules.h - Decides which volumes an undo changes, and to which time a rollback
 * takes the data. Pure. */
#ifndef NODE_CLIENT_STACK_PLAN_REWIND_RULES_H
#define NODE_CLIENT_STACK_PLAN_REWIND_RULES_H

#include "node/shared/object/answers.h"

/* --- Undoing a rewind */

/* What a volume's claim records of its last rewind. */
struct last_rewind {
    wall_ns ended_at; /* equal for all volumes of one rewind; 0: there has been none */
    bool has_failed;
    bool can_be_undone; /* this rewind or an earlier one has succeeded */
    bool is_earlier;    /* output: another volume has been rewound since */
};

/* Sets `is_earlier` of each volume. Returns false if it is unknown which volumes the last successful
 * rewind has changed. */
bool undo_choose_volumes(struct last_rewind *volumes, size_t count);

/* --- Rollbacks with data */

struct rollback_aim {
    uint64_t revision;
    /* The last deploy has reverted its services by itself, so only the data has to go back. */
    bool has_specs;
    wall_ns time; /* 0: the deploy to revert has taken no point */
};

/* `asked` is the revision of --to, or 0. */
struct rollback_aim rollback_aim_find(const struct stack *st, const struct stack_standing *standing,
                                      uint64_t asked);

/* Returns the name (borrowed) of a service whose older labels ask for less retention, space or
 * mirroring than its present ones, or NULL. This matters with managers that cannot pin a point,
 * because they apply the older labels before the rewind. */
const char *rollback_find_lowered(const struct service_list *present,
                                  const struct stack_content *older);

#endif /* NODE_CLIENT_STACK_PLAN_REWIND_RULES_H */
