/* node/manager/orchestrator/owed_ports.h - Decides on which published ports a new task must listen to be ready. Pure.
 *
 * A task owes the TCP ports that its predecessor served last or still owed. It owes none if its spec has worked before
 * and returns, as in a rollback, or if the service has a primary, which may be the only task that listens. */
#ifndef NODE_MANAGER_ORCHESTRATOR_OWED_PORTS_H
#define NODE_MANAGER_ORCHESTRATOR_OWED_PORTS_H

#include "node/manager/plan/plan.h"

void owed_ports_pass_on(struct plan *p, const struct service *s, const struct task *old,
                        struct task *t);

/* For the first task of a slot. If the same change has brought a new spec, a task of another slot is its predecessor. */
void owed_ports_begin(struct plan *p, const struct service *s, struct task *t);

#endif /* NODE_MANAGER_ORCHESTRATOR_OWED_PORTS_H */
