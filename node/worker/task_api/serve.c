/* node/worker/task_api/serve.c - Serves the connections that tasks of other nodes make to the API. Each is a
 * pair of sockets: the API or a relay answers on one, and the other is joined to the stream from that node. */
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

struct caller {
    enum peer_request kind;
    struct id node;
    struct view_request request; /* of PEER_TASK_API, only `viewer_id` */
};

struct served_client {
    struct list link;
    struct task_api *owner;
    struct caller caller;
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

static bool is_order(const struct caller *from)
{
    return from->kind == PEER_VIEW_RELAY && from->request.is_order;
}

/* The manager that relays a connection has checked it, and ends it when the access ends. */
static int check_access(const struct store *store, const struct caller *from)
{
    const struct task *task, *target;

    if (from->kind == PEER_VIEW_CONTAINER)
        return 0;
    if (store == NULL)
        return ERR_UNAVAILABLE;
    task = store_task(store, &from->request.viewer_id);
    if (from->kind == PEER_TASK_API)
        return api_access_is_granted(task, &from->node) ? 0 : ERR_FORBIDDEN;
    if (!view_is_granted(task, &from->node))
        return ERR_FORBIDDEN;
    target = store_task(store, &from->request.task_id);
    if (target == NULL || !view_shows(target))
        return ERR_NOT_FOUND;
    if (is_order(from) && id_equal(&target->node_id, &from->node))
        return 0; /* a node controls its own containers in any case; admit_task_order() limits that */
    return view_access_in(store, task, target) == VIEW_CONTROL ? 0 : ERR_FORBIDDEN;
}

static void on_recheck(uv_timer_t *timer)
{
    struct task_api *t = CONTAINER_OF(timer, struct task_api, recheck);
    const struct store *store = task_api_cluster_now(t).store;

    LIST_EACH_SAFE (it, &t->served) {
        struct served_client *c = CONTAINER_OF(it, struct served_client, link);
        int rc = check_access(store, &c->caller);

        /* An order outlasts an election, and the task that it was for. */
        if (c->socket.is_open && rc < 0 && (!is_order(&c->caller) || rc == ERR_FORBIDDEN))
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

static int check_room(struct task_api *t, const struct caller *from)
{
    size_t count = 0;

    if (t->served_count >= t->served_max) {
        log_warn_limited("full", "task-api", "the limit of %zu connections from tasks is reached",
                         t->served_max);
        return ERR_FULL;
    }
    LIST_EACH_SAFE (it, &t->served) {
        const struct caller *other = &CONTAINER_OF(it, struct served_client, link)->caller;

        count += other->kind == from->kind &&
                 id_equal(&other->request.viewer_id, &from->request.viewer_id);
    }
    /* The task's node keeps this limit too, but may have seen a connection end first. */
    return count < (from->kind == PEER_TASK_API ? TASK_CONNECTIONS_MAX : NODE_CONNECTIONS_MAX)
               ? 0
               : ERR_UNAVAILABLE;
}

/* Takes `fd`. The caller's access has been checked. */
static int hand_on(struct task_api *t, const struct caller *from, int fd)
{
    const struct store *store = task_api_cluster_now(t).store;
    const struct view_request *asked = &from->request;
    char user[160], node[48];
    struct task_client client = { .user = user, .from = node };

    (void)fcntl(fd, F_SETFL, O_NONBLOCK); /* cannot fail for a new socket */
    if (from->kind == PEER_VIEW_RELAY && !is_order(from))
        return view_relay_open(t, fd, &store_task(store, &asked->task_id)->node_id, asked);
    if (from->kind != PEER_TASK_API) {
        client.is_order = is_order(from);
        client.container = task_container_id(&asked->task_id, asked->number);
        if (client.is_order)
            client.viewer = asked->viewer_id;
        (void)snprintf(user, sizeof(user), "task:%s", asked->viewer_id.text);
    } else {
        (void)snprintf(user, sizeof(user), "task:%.100s.%s",
                       str_or_empty(store_task(store, &asked->viewer_id)->service_name),
                       asked->viewer_id.text);
    }
    (void)snprintf(node, sizeof(node), "node:%s", from->node.text);
    return t->cfg.answer(t->cfg.ctx, fd, &client);
}

static int accept_client(struct task_api *t, const struct caller *from, struct link_stream *stream)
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
    rc = hand_on(t, from, rc);
    if (rc < 0) {
        uv_close((uv_handle_t *)&c->socket.poll, on_closed);
        return rc;
    }
    c->owner = t;
    c->caller = *from;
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
    const struct store *store = task_api_cluster_now(t).store;
    struct caller from = { .kind = call->kind, .node = *call->from };
    int rc;

    if (t->is_closed)
        return ERR_UNAVAILABLE;
    if (call->kind == PEER_VIEW)
        return store == NULL ? ERR_UNAVAILABLE : view_serve(store, call);
    if (call->kind == PEER_TASK_API)
        from.request.viewer_id = ((const struct task_api_request *)call->request)->task_id;
    else
        from.request = *(const struct view_request *)call->request;
    rc = call->kind != PEER_TASK_API && id_is_none(&from.request.task_id)
             ? ERR_MALFORMED
             : check_access(store, &from);
    if (rc == 0)
        rc = check_room(t, &from);
    return rc < 0 ? rc : accept_client(t, &from, call->stream);
}
