/* node/worker/task_api/serve.c - Serves on a manager the connections that tasks make to the API. Each is a
 * pair of sockets: the API answers on one, and the other is joined to the stream from the task's
 * node. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "base/sys/socket.h"
#include "node/shared/object/api_access.h"
#include "node/shared/store/store.h"
#include "node/worker/peer/requests.h"
#include "node/worker/peer/socket_stream.h"
#include "node/worker/task_api/impl.h"

#define LAST_READS_MAX 16

struct served_client {
    struct list link;
    struct task_api *owner;
    struct id task, node;
    struct socket_stream socket;
};

static void on_closed(uv_handle_t *handle)
{
    struct served_client *c = handle->data;

    (void)close(c->socket.fd); /* nobody reads what was written */
    free(c);
}

static void release(struct served_client *c)
{
    list_remove(&c->link);
    if (--c->owner->served_count == 0)
        (void)uv_timer_stop(&c->owner->recheck); /* cannot fail */
    uv_close((uv_handle_t *)&c->socket.poll, on_closed);
}

static void on_end(struct socket_stream *socket, UNUSED int outcome)
{
    if (socket->is_drained)
        release(CONTAINER_OF(socket, struct served_client, socket));
    else
        (void)shutdown(socket->fd, SHUT_WR); /* fails if the API has closed its end */
}

/* The API takes a while to notice that a client has gone. Until then its connection counts, or a node
 * that opens and resets streams could use up the API's. Drops what the API has still sent. */
static bool has_api_closed(const struct served_client *c)
{
    uint8_t rest[64 * KIB];
    ssize_t n = 1;

    for (int i = 0; i < LAST_READS_MAX && n > 0; i++)
        n = read(c->socket.fd, rest, sizeof(rest));
    return n == 0 || (n < 0 && errno != EAGAIN);
}

static int check_access(const struct store *store, const struct id *task, const struct id *node)
{
    if (store == NULL)
        return ERR_UNAVAILABLE;
    return api_access_is_granted(store_task(store, task), node) ? 0 : ERR_FORBIDDEN;
}

static void on_recheck(uv_timer_t *timer)
{
    struct task_api *t = CONTAINER_OF(timer, struct task_api, recheck);
    const struct store *store = task_api_cluster_now(t).store;

    LIST_EACH_SAFE (it, &t->served) {
        struct served_client *c = CONTAINER_OF(it, struct served_client, link);
        int rc = check_access(store, &c->task, &c->node);

        if (c->socket.is_open && rc < 0)
            peer_stream_abort(&c->socket.stream, rc);
        else if (!c->socket.is_open && has_api_closed(c))
            release(c);
    }
}

void served_clients_close(struct task_api *t)
{
    LIST_EACH_SAFE (it, &t->served) {
        struct socket_stream *s = &CONTAINER_OF(it, struct served_client, link)->socket;

        if (s->is_open)
            peer_stream_abort(&s->stream, ERR_CLOSED);
    }
    LIST_EACH_SAFE (it, &t->served)
        release(CONTAINER_OF(it, struct served_client, link));
}

static int check_room(struct task_api *t, const struct id *task)
{
    size_t count = 0;

    if (t->served_count >= t->served_max) {
        log_warn_limited("full", "task-api", "the limit of %zu connections from tasks is reached",
                         t->served_max);
        return ERR_FULL;
    }
    LIST_EACH_SAFE (it, &t->served)
        count += id_equal(&CONTAINER_OF(it, struct served_client, link)->task, task);
    /* The task's node keeps this limit too, but may have seen a connection end first. */
    return count < TASK_CONNECTIONS_MAX ? 0 : ERR_UNAVAILABLE;
}

static int hand_to_api(const struct task_api *t, const struct task *task, int fd)
{
    char user[160], from[48];

    (void)snprintf(user, sizeof(user), "task:%.100s.%s", str_or_empty(task->service_name),
                   task->id.text);
    (void)snprintf(from, sizeof(from), "node:%s", task->node_id.text);
    (void)fcntl(fd, F_SETFL, O_NONBLOCK); /* cannot fail for a new socket */
    return t->cfg.answer(t->cfg.ctx, fd, user, from);
}

static int accept_client(struct task_api *t, const struct task *task, struct link_stream *stream)
{
    static const struct socket_stream_ops ops = { .on_end = on_end };
    struct served_client *c = calloc(1, sizeof(*c));
    int rc = c == NULL ? -ENOMEM : socket_pair_polled(t->cfg.loop, &c->socket.poll, &c->socket.fd);

    if (rc < 0) {
        free(c);
        return rc;
    }
    c->socket.ops = &ops;
    c->socket.poll.data = c;
    rc = hand_to_api(t, task, rc);
    if (rc < 0) {
        uv_close((uv_handle_t *)&c->socket.poll, on_closed);
        return rc;
    }
    c->owner = t;
    c->task = task->id;
    c->node = task->node_id;
    list_push_back(&t->served, &c->link);
    if (t->served_count++ == 0)
        (void)uv_timer_start(&t->recheck, on_recheck, RECHECK_MS, RECHECK_MS); /* not closing */
    peer_stream_accept(&c->socket.stream, &socket_stream_peer_ops, stream);
    socket_stream_start(&c->socket);
    socket_stream_greet(&c->socket);
    return 0;
}

int task_api_serve(struct task_api *t, const struct peer_call *call)
{
    const struct id *task = &((const struct task_api_request *)call->request)->task_id;
    const struct store *store = task_api_cluster_now(t).store;
    int rc = check_access(store, task, call->from);

    if (rc == 0)
        rc = check_room(t, task);
    return rc < 0 ? rc : accept_client(t, store_task(store, task), call->stream);
}
