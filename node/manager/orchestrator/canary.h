/* node/manager/orchestrator/canary.h - Holds an update while a few new tasks, the canaries, run beside the
 * old ones: docs/guides/updates.md. Pure.
 *
 *     start -> awaiting promotion -> promoted: as many old tasks go, and update.c replaces the others
 *                                 -> rolled back: the canaries go
 *
 * Meanwhile the service has two groups of slots, told apart by their tasks' spec_version. The old group
 * is kept as if the service still had its previous spec, so restarts, drains and lost nodes work in both.
 * A service with members (members.h) gets no further slots: some of its members become the canaries.
 * The check command runs as a job of its own, whose outcome decides. */
#ifndef NODE_MANAGER_ORCHESTRATOR_CANARY_H
#define NODE_MANAGER_ORCHESTRATOR_CANARY_H

#include "node/manager/orchestrator/service.h"

static inline bool canary_is_active(const struct service *s)
{
    return s->canary != NULL && !s->canary->is_over && s->previous_spec != NULL;
}

/* What the label asks for, at most one for each replica; 0: none. */
uint64_t canary_count(const struct service_spec *spec);

bool canary_has_check(const struct service_spec *spec);

/* In place of all other decisions about the slots, while the phase is active. */
void canary_reconcile(struct plan *p, const struct service *s);

/* Before them, when it is over: removes the tasks that are too many, and the record. */
void canary_finish(struct plan *p, const struct service *s);

/* Ends the phase of a service that is being edited.  -ENOMEM */
NODISCARD int canary_promote(struct service *s, wall_ns now);

#define CANARY_ADDRESSES_VARIABLE "SHOAL_CANARIES" /* of the check */
#define CANARY_CHECKED_MAX        2000             /* their addresses fit into one variable */

/* canary_check.c: starts the check of the `canaries`, and promotes or rolls back by its result. */
void canary_check(struct plan *p, const struct service *s, const struct slots *canaries);
void canary_check_remove(struct plan *p, const struct service *s);
/* For the job itself: one that has failed stays for a while, because of its logs. */
void canary_check_expire(struct plan *p, const struct service *check);

#endif /* NODE_MANAGER_ORCHESTRATOR_CANARY_H */
