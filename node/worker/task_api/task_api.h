/* node/worker/task_api/task_api.h - Gives each task that asks for one a socket of the API, on any node,
 * and passes its connections on to a manager. README.md has the invariants.
 *
 *     task_api_open           before the runtime is ready
 *     task_api_start          when it is: makes the sockets of the containers that it has found
 *     task_api_on_container   its events, also after task_api_close
 *     task_api_serve          the handler of PEER_TASK_API and of PEER_VIEW*
 *     task_api_close          ends all connections; task_api_free when the loop has ended */
#ifndef NODE_WORKER_TASK_API_TASK_API_H
#define NODE_WORKER_TASK_API_TASK_API_H

#include <uv.h>

#include "base/errmsg.h"
#include "base/id.h"
#include "node/shared/object/api_access.h"
#include "node/shared/object/compose_view.h"
#include "runtime/runtime.h"

struct links;
struct peer_call;
struct store;
struct task_api;

/* Borrowed until control returns to the loop. */
struct task_api_cluster {
    struct links *links;       /* NULL: this node is not active */
    struct id self;            /* while it is */
    struct id leader;          /* the manager that serves this node; none: it is looking for one */
    const struct store *store; /* NULL: this node is no manager, or knows no leader */
};

struct task_api_config {
    uv_loop_t *loop;
    struct runtime *runtime; /* borrowed until task_api_close() */
    const char *run_dir;     /* copied */
    void *ctx;
    void (*cluster)(void *ctx, struct task_api_cluster *out);           /* *out comes zeroed */
    int (*answer)(void *ctx, int fd, const struct task_client *client); /* as api_serve() */
    /* As api_on_view(). */
    void (*on_view_event)(void *ctx, const struct id *viewer, const char *action,
                          const struct view_container *c);
};

/* Copies `cfg`.  -ENOMEM, negative errno */
NODISCARD int task_api_open(const struct task_api_config *cfg, struct task_api **out,
                            struct errmsg *why);
void task_api_start(struct task_api *t);
void task_api_close(struct task_api *t);
void task_api_free(struct task_api *t); /* accepts NULL */

/* Has a socket for each container that mounts the file with its id in this directory. Borrowed. */
const char *task_api_dir(const struct task_api *t);

/* What that container's socket shows; borrowed until control returns to the loop. NULL: it has no view. */
const struct compose_view *task_api_view(const struct task_api *t, const struct id *viewer);

void task_api_on_container(struct task_api *t, enum container_event_kind kind,
                           const struct container_info *info);

/*   ERR_FORBIDDEN    the task is not that node's, has no access, or is to stop
 *   ERR_FULL         a limit of limits.h
 *   ERR_UNAVAILABLE  another manager should be asked */
NODISCARD int task_api_serve(struct task_api *t, const struct peer_call *call);

#endif /* NODE_WORKER_TASK_API_TASK_API_H */
