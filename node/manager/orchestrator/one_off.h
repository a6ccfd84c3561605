/* node/manager/orchestrator/one_off.h - Makes and expires the job that runs a one-off command in a new container
 * of a service: docs/guides/operations.md. Pure.
 *
 * The manager that serves the client creates the job, and removes it when the command ends or the client goes.
 * Because that manager may be lost, it also renews a lease, which is the job's `last_execution`. The leader
 * removes a job whose lease has run out, or that would delay a drain or work on one of its volumes. */
#ifndef NODE_MANAGER_ORCHESTRATOR_ONE_OFF_H
#define NODE_MANAGER_ORCHESTRATOR_ONE_OFF_H

#include "node/manager/plan/plan.h"
#include "node/shared/object/one_off.h"

#define ONE_OFF_RENEWAL_NS (20 * (wall_ns)NS_PER_S)
#define ONE_OFF_LEASE_NS   (120 * (wall_ns)NS_PER_S) /* longer than clocks may differ */

/* What differs from the service. All is borrowed, and what is empty stays as in the service. */
struct one_off_command {
    struct str_list entrypoint, args, env;
    char *user, *dir;
    bool tty, open_stdin;
};

/* The running task that stands for the service: its primary, or else that of the lowest slot. NULL: none runs. */
const struct task *service_first_task(const struct store *store, const struct id *service);

/* Fills *job, which has an id and is otherwise zero; the caller frees it also after an error. The job can only
 * run on the node *out_node. Its lease has yet to begin.
 *   ERR_CONFLICT (no node can run it), ERR_INVALID, -ENOMEM */
NODISCARD int one_off_make(const struct store *store, const struct service *s,
                           const struct one_off_command *command, struct service *job,
                           struct id *out_node, struct errmsg *why);

void one_off_expire(struct plan *p, const struct service *job);

/* In a task without its sidecars, the main container would get their secrets and configs. */
void one_off_drop_files_of_sidecars(struct task_container *c);

#endif /* NODE_MANAGER_ORCHESTRATOR_ONE_OFF_H */
