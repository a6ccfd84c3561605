/* node/manager/scheduler/share.h - Shares scarce room among the services of a pass. Pure.
 *
 * Tasks compete if they reserve resources or publish a port in host mode. Placing them service by
 * service would give all room to the service that comes first. So they are deferred until the
 * services have been reconciled, and then placed in these rounds:
 *
 *   1. one task of each service that has none, on the node of its predecessor;
 *   2. one task of each service that still has none, anywhere;
 *   3. the other tasks, on the nodes of their predecessors;
 *   4. the rest.
 *
 * Nothing is stopped to make room, and no room stays free while a task waits for it. */
#ifndef NODE_MANAGER_SCHEDULER_SHARE_H
#define NODE_MANAGER_SCHEDULER_SHARE_H

#include "node/manager/scheduler/schedule.h"

/* Returns false if the task is to be placed at once, with schedule_task(). That is so if it does not
 * compete, or if it has a better right: its node is fixed, or it continues an update or a move. */
bool share_defer(struct schedule *s, struct plan *p, const struct task *t);

/* Whether the service's tasks compete, but are too many to be deferred, because each round looks at
 * all of them. Reconcile such a service after share_out(). A service without a task on a node takes
 * part in the rounds whatever its size. `s` may be NULL. */
bool share_comes_last(struct plan *p, const struct service *s);

struct share_host {
    void *ctx;
    /* Asked before the last round. True: the service is reconciled again after others that have not
     * had their turn, so its tasks that have been waiting go on waiting. */
    bool (*yields)(void *ctx, const struct id *service);
    void (*on_placed)(struct plan *p, const struct task *t);
};

/* Schedules the deferred tasks. `s` may be NULL. */
void share_out(struct schedule *s, struct plan *p, const struct share_host *host);

#endif /* NODE_MANAGER_SCHEDULER_SHARE_H */
