/* node/daemon/api/containers/target.h - Finds what a path below /containers names: a container of this
 * host, or a task of the cluster wherever it runs.
 *
 * Containers of this host come first, by id, prefix or name. On a manager a name that is none of
 * those may be a task's: its id or a prefix of it, "web.1" (the one that runs in that slot), or
 * both with a point between, with the node's id in place of the slot for global services. Any of
 * these followed by ".proxy" is the task's sidecar of that name. */
#ifndef NODE_DAEMON_API_CONTAINERS_TARGET_H
#define NODE_DAEMON_API_CONTAINERS_TARGET_H

#include "node/daemon/api/http/server.h"

struct target {
    const struct container_info *local; /* NULL: elsewhere */
    const struct task *task;            /* elsewhere; borrowed from the store for the turn */
    struct id container;                /* of that task: its main one, or a sidecar */
    const char *sidecar; /* its name, borrowed from the request; NULL: the main container */
};

/* False: answered, or the handler will be called again. */
bool target_find(struct request *r, struct target *out);

/* NULL: no such task; `why` has the message. Pure. */
const struct task *target_find_task(const struct store *s, const char *name, struct errmsg *why);

/* A task of another node as GET /containers/ID/json shows a container: as far as is known here. */
json_t *target_task_json(const struct target *at);

#endif /* NODE_DAEMON_API_CONTAINERS_TARGET_H */
