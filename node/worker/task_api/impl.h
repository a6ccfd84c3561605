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
    uv_timer_t resume;  /* accepts again after a failure */
    uv_timer_t refresh; /* the views, while there are any */

    /* for the tasks of all nodes */
    struct list relays; /* struct relay.link of relay.c */
    struct list served; /* struct served_client.link of serve.c */
    size_t served_count, served_max;
    uv_timer_t recheck;
};

struct task_socket {
    struct list link;
    struct task_api *owner;
    struct id task, container;
    int fd;
    uv_poll_t poll;
    struct list clients; /* struct client.link of forward.c */
    size_t forwarded_count, refused_count;

    bool has_view;        /* it is a docker.sock, and the members below are used */
    struct list arrivals; /* struct arrival.link of route.c */
    size_t arrival_count;
    uint64_t opened_ms;
    struct compose_view view;
    bool was_seen;                /* a request has had the view, so its changes are events */
    uint64_t questions, answered; /* the numbers of the last one asked and answered; 0: none */
    uint64_t needed;              /* the first question that was asked after the last order */
    size_t order_count;           /* connections that carry one */
    struct peer_stream *question; /* for the next view; NULL: none */
    struct id asked;
};

struct view_request;

/* sockets.c */
void task_sockets_close(struct task_api *t);
void task_socket_watch(struct task_socket *s); /* its counts have changed */

/* route.c */
NODISCARD int arrival_open(struct task_socket *s, int fd); /* takes it, also after an error */
void arrivals_close(struct task_socket *s);
/* Takes `fd`. `container` is what its request is about; none: what its own words name. */
void route_to_own_api(const struct task_socket *s, int fd, struct id container);

/* forward.c. Takes `fd`, also after an error. `target` is borrowed; NULL: the API of a manager. With
 * `is_order`, the manager answers in place of the target's node. */
NODISCARD int task_client_open(struct task_socket *s, int fd, const struct view_container *target,
                               bool is_order);
void task_clients_close(struct task_socket *s);
void refusal_send(int fd, int err, const char *why); /* `why` needs no escapes in JSON */

/* view.c */
enum view_access view_access_in(const struct store *store, const struct task *viewer,
                                const struct task *target);
NODISCARD int view_serve(const struct store *store, const struct peer_call *call);
void view_refresh(struct task_socket *s);
void view_discard(struct task_socket *s);

/* relay.c. Takes `fd`, also after an error. */
NODISCARD int view_relay_open(struct task_api *t, int fd, const struct id *node,
                              const struct view_request *request);
void view_relays_close(struct task_api *t);

/* serve.c */
void served_clients_close(struct task_api *t);

/* task_api.c */
struct task_api_cluster task_api_cluster_now(const struct task_api *t);

#endif /* NODE_WORKER_TASK_API_IMPL_H */
