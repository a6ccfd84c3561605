/* node/manager/orchestrator/writers.h - Finds the data that has only one writer, and must not get a second.
 * Pure.
 *
 * Data is a named volume or a host path that a container of the task may write to. Caches, sockets,
 * devices and tmpfs mounts are not data. */
#ifndef NODE_MANAGER_ORCHESTRATOR_WRITERS_H
#define NODE_MANAGER_ORCHESTRATOR_WRITERS_H

#include "node/manager/plan/plan.h"

/* Returns whether a task of `next` may run beside `old`, whose slot it takes over. Sets only p->err. */
bool writers_may_overlap(struct plan *p, const struct service_spec *next, const struct task *old);

enum own_share {
    OWN_SHARE_NONE,
    OWN_SHARE_POSSIBLE, /* no node has reported on the folder yet */
    OWN_SHARE_CERTAIN,
};

/* Returns whether the task writes to files on a share that no other slot of its service is meant to write to. Sets
 * only p->err. */
enum own_share writers_own_share(struct plan *p, const struct task *t);

bool writers_is_removed(const struct plan *p, const struct task *t); /* its service */

/* Whether `other` writes to one of the shares of `t`. Sets only p->err. */
bool writers_have_same_share(struct plan *p, const struct task *t, const struct task *other);

/* Appends a warning if `config`, the update or rollback settings of `next`, asks for start-first, but a
 * slot of the service will stop first. `config` may be NULL.  -ENOMEM */
NODISCARD int writers_warn(const struct store *store, const struct service_spec *next,
                           const struct update_config *config, struct str_list *out);

#endif /* NODE_MANAGER_ORCHESTRATOR_WRITERS_H */
