/* node/manager/plan/leave.h - These functions tell whether a task runs and serves, and stop it. Pure. */
#ifndef NODE_MANAGER_PLAN_LEAVE_H
#define NODE_MANAGER_PLAN_LEAVE_H

#include "node/manager/plan/plan.h"

bool task_is_dead(struct plan *p, const struct task *t); /* terminal, or on a node that is gone */

/* A mirror has taken over a volume of the task. The task can commit nothing more, and its node may be unable
 * to stop it: not even SIGKILL ends a wait for a disk that hangs. */
bool task_is_fenced(const struct plan *p, const struct task *t);

/* Stops a task. One that serves on a network leaves the routing first. */
void task_shut(struct plan *p, const struct id *task_id, enum task_state desired);
/* Tasks that no node routes to any more get their desired state. */
void tasks_leave(struct plan *p, const struct id *service_id);
/* Running and healthy. Another task may leave for it: rows arrive in order, so a node that has
 * stopped routing to the other one routes to this one. */
bool task_is_ready(const struct task *t);
/* It is ready, passes its primary check, and is on a node that is not down. Accepts NULL. */
bool task_is_primary(struct plan *p, const struct task *t);
/* Every reachable node has put it in force as it is, or has had 5 s for that. */
bool task_is_known(struct plan *p, const struct task *t);
/* Ready, and every reachable node routes to it. */
bool task_serves(struct plan *p, const struct task *t);

/* After that time, no decision about the stored task depends on what the nodes have confirmed. */
wall_ns task_awaits_routing_until(const struct task *t);

#endif /* NODE_MANAGER_PLAN_LEAVE_H */
