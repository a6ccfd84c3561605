/* node/manager/reconcile/times.h - Keeps times from a wrong clock from delaying the leader's decisions. Pure.
 *
 * Both calls change nothing when they are repeated, so an idle cluster writes nothing for them. */
#ifndef NODE_MANAGER_RECONCILE_TIMES_H
#define NODE_MANAGER_RECONCILE_TIMES_H

#include "node/manager/plan/plan.h"

/* By more than clocks may differ. */
bool times_is_ahead(wall_ns time, wall_ns now);

/* The time to store with a status that a node reports for `t`: its own, if that is possible. */
wall_ns times_of_status(const struct task *t, const struct task_status *reported, wall_ns now);

/* Brings back the stored times from which waits are counted. Those that identify or date data stay. */
void times_reconcile(struct plan *p);

#endif /* NODE_MANAGER_RECONCILE_TIMES_H */
