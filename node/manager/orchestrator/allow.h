/* node/manager/orchestrator/allow.h - Gives each task the rules that say who may connect to it. Pure.
 *
 * A task's labels (node/shared/object/allow.h) follow its service while it runs. They have the service's rules
 * with full names, those that its host names and its canary check imply, and the isolation of the HTTPS
 * proxy's network. Why so: docs/decisions/network-rules.md. */
#ifndef NODE_MANAGER_ORCHESTRATOR_ALLOW_H
#define NODE_MANAGER_ORCHESTRATOR_ALLOW_H

#include "node/manager/plan/plan.h"

/* The network on which only the HTTPS proxy may connect; NULL: none. */
const struct id *allow_isolated_network(const struct store *store);
bool allow_uses_network(const struct task_spec *spec, const struct id *network);
bool allow_share_network(const struct task_spec *a, const struct task_spec *b);

/* Gives a new task its rules. */
void allow_give(struct plan *p, const struct service *s, struct task *t);
/* The same for all tasks of the service; stops those whose node cannot enforce them. */
void allow_reconcile(struct plan *p, const struct service *s);

/* Whether its tasks share a network with tasks that have rules. They must not start before the nodes of
 * those know their addresses. */
bool allow_delays_start(const struct store *store, const struct service *s);

/* Whether the nodes of its tasks have confirmed the present rules. A reader of the store cannot know. */
bool allow_is_in_force(struct plan *p, const struct service *s);
/* The wait for that ends after some time. Says which nodes have not confirmed by then; "": none. */
void allow_name_unconfirmed(struct plan *p, const struct service *s, char *out, size_t cap);

/* Whether the task has or had rules, or is on the network of the HTTPS proxy. */
bool allow_concerns_task(const struct store *store, const struct task *t);

#endif /* NODE_MANAGER_ORCHESTRATOR_ALLOW_H */
