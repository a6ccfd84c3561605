/* node/manager/control/plan/successor.h - Chooses the manager that takes over the leadership when
 * the leader's node is drained. Pure.
 *
 * A drained manager should not lead: it may be a small machine that is there only to vote, and that
 * lacks the memory for the programs that a leader runs. */
#ifndef NODE_MANAGER_CONTROL_PLAN_SUCCESSOR_H
#define NODE_MANAGER_CONTROL_PLAN_SUCCESSOR_H

#include "node/shared/store/store.h"

/* Returns the manager that should take over from a drained leader, or NULL if the leader should
 * stay. */
const struct node *successor_of(const struct store *s, const struct id *leader);

#endif /* NODE_MANAGER_CONTROL_PLAN_SUCCESSOR_H */
