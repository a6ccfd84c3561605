/* node/manager/orchestrator/leases.h - Gives tasks their leases, and says when a task on a share is known to
 * have stopped writing: docs/decisions/leases.md. Pure. The functions set only p->err.
 *
 * Invariants:
 *   - The leader relies on a lease only if the node has reported its number.
 *   - A lease changes only while its task is meant to run and its node is up. A successor relies on the end of a lease
 *     only once the task has been told to stop. So no task is thawed after its successor has started. */
#ifndef NODE_MANAGER_ORCHESTRATOR_LEASES_H
#define NODE_MANAGER_ORCHESTRATOR_LEASES_H

#include "node/manager/plan/plan.h"

/* Gives the task the lease that it should have, and renews one that has ended. */
void lease_reconcile(struct plan *p, const struct task *t);

/* Whether the task may be writing to a share that is its slot's alone. */
bool lease_may_write(struct plan *p, const struct task *t);

/* Whether lease_may_write() becomes false by itself if the task's node is lost. */
static inline bool lease_is_enforced(const struct task *t)
{
    return t->lease.guards_share && t->status.lease == t->lease.number;
}

/* Whether the task must not start yet, because nobody could replace it if its node were lost already. */
bool lease_is_awaited(struct plan *p, const struct task *t);

/* Returns the task among `others` that keeps `t` from starting, because it may write to their slot's share; or NULL. */
const struct task *lease_find_rival(struct plan *p, const struct task *t, struct tasks_view others);

#endif /* NODE_MANAGER_ORCHESTRATOR_LEASES_H */
