/* node/worker/task_api/relay.c - Passes a viewer's connection from a manager on to the node of the container
 * that it is about. Workers take no such requests from each other. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/err.h"
#include "node/worker/peer/requests.h"
#include "node/worker/peer/socket_stream.h"
#include "node/worker/task_api/impl.h"

struct relay {
    struct list link;
    struct socket_stream socket;
};

static void on_closed(uv_handle_t *handle)
{
    struct relay *r = handle->data;

    (void)close(r->socket.fd); /* what was sent stays readable */
    free(r);
}

static void on_end(struct socket_stream *socket, UNUSED int outcome)
{
    struct relay *r = CONTAINER_OF(socket, struct relay, socket);

    if (socket->awaits_greeting)
        refusal_send(socket->fd, ERR_UNAVAILABLE,
                     "the node of this container does not answer; `shoal doctor` shows why");
    list_remove(&r->link);
    uv_close((uv_handle_t *)&socket->poll, on_closed);
}

void view_relays_close(struct task_api *t)
{
    LIST_EACH_SAFE (it, &t->relays)
        peer_stream_abort(&CONTAINER_OF(it, struct relay, link)->socket.stream, ERR_CLOSED);
}

int view_relay_open(struct task_api *t, int fd, const struct id *node,
                    const struct view_request *request)
{
    static const struct socket_stream_ops ops = { .on_end = on_end };
    struct relay *r = calloc(1, sizeof(*r));
    int rc = r == NULL ? -ENOMEM : uv_poll_init(t->cfg.loop, &r->socket.poll, fd);

    if (rc != 0) {
        (void)close(fd); /* nothing was written */
        free(r);
        return rc;
    }
    r->socket.ops = &ops;
    r->socket.fd = fd;
    r->socket.awaits_greeting = true;
    r->socket.poll.data = r;
    list_push_back(&t->relays, &r->link);
    rc = peer_open(task_api_cluster_now(t).links, node, PEER_VIEW_CONTAINER, request,
                   &socket_stream_peer_ops, &r->socket.stream);
    if (rc < 0)
        on_end(&r->socket, rc);
    else
        socket_stream_start(&r->socket);
    return 0;
}
