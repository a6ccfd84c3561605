/* node/worker/task_api/impl.h - Declares the state behind the API sockets of tasks, on their own node and
 * on the manager that serves them. Private to node/worker/task_api. */
#ifndef NODE_WORKER_TASK_API_IMPL_H
#define NODE_WORKER_TASK_API_IMPL_H

#include "base/collections/list.h"
#include "base/sys/file.h"
#include "node/worker/task_api/limits.h"
#include "node/worker/task_api/task_api.h"

struct task_api {
    struct task_api_config cfg;
    bool is_closed;

    /* for the tasks of this node */
    struct path dir;
    int dir_fd;
    struct list sockets; /* struct task_socket.link */
    size_t forwarded_count;
    uv_timer_t resume; /* accepts again after a failure */

    /* on a manager, for the tasks of all nodes */
    struct list served; /* struct served_client.link of serve.c */
    size_t served_count, served_max;
    uv_timer_t recheck;
};

struct task_socket {
    struct list link;
    struct task_api *owner;
    struct id task;
    int fd;
    uv_poll_t poll;
    struct list clients; /* struct client.link of forward.c */
    size_t forwarded_count, refused_count;
};

/* sockets.c */
void task_sockets_close(struct task_api *t);
void task_socket_watch(struct task_socket *s); /* its counts have changed */

/* forward.c */
NODISCARD int task_client_open(struct task_socket *s, int fd); /* takes it, also after an error */
void task_clients_close(struct task_socket *s);

/* serve.c */
void served_clients_close(struct task_api *t);

/* task_api.c */
struct task_api_cluster task_api_cluster_now(const struct task_api *t);

#endif /* NODE_WORKER_TASK_API_IMPL_H */
