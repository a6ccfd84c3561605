/* node/manager/plan/successor.h - Chooses a new leader when the current leader's node is
 * drained. Pure.
 *
 * A drained manager should not lead, because it may be a small machine added only to vote. A leader
 * runs extra programs, and such a machine may lack the memory for them. */
#ifndef NODE_MANAGER_PLAN_SUCCESSOR_H
#define NODE_MANAGER_PLAN_SUCCESSOR_H

#include "node/shared/store/store.h"

/* Returns the manager that should take over from a drained leader, or NULL if the leader should
 * stay. */
const struct node *successor_of(const struct store *s, const struct id *leader);

/* Whether the leader is drained and will hand over, now or when an upgrade or reboot of the nodes
 * has ended. It then leaves the extra programs to its successor. */
bool successor_is_expected(const struct store *s, const struct id *leader);

#endif /* NODE_MANAGER_PLAN_SUCCESSOR_H */
