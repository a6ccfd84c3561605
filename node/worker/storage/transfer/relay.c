/* Joins a stream between nodes to a socket, with back-pressure both ways. */
#include "node/worker/storage/transfer/relay.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/socket.h"
#include "node/worker/peer/socket_stream.h"

struct relay {
    struct socket_stream socket;
    int outcome, status;
    bool is_released;
};

static void on_closed(uv_handle_t *handle)
{
    struct relay *r = handle->data;

    close(r->socket.fd);
    free(r);
}

static void on_drained(struct socket_stream *s)
{
    const struct relay *r = CONTAINER_OF(s, struct relay, socket);

    if (r->is_released)
        peer_stream_finish(&s->stream, r->status);
}

static void on_end(struct socket_stream *s, int outcome)
{
    struct relay *r = CONTAINER_OF(s, struct relay, socket);

    r->outcome = outcome;
    (void)shutdown(s->fd, SHUT_RDWR);
    if (r->is_released)
        uv_close((uv_handle_t *)&s->poll, on_closed);
}

static int relay_new(uv_loop_t *loop, struct relay **out, int *out_socket)
{
    static const struct socket_stream_ops ops = { .on_drained = on_drained, .on_end = on_end };
    struct relay *r = calloc(1, sizeof(*r));
    int far = r == NULL ? -ENOMEM : socket_pair_polled(loop, &r->socket.poll, &r->socket.fd);

    if (far < 0) {
        free(r);
        return far;
    }
    r->socket.ops = &ops;
    r->socket.poll.data = r;
    *out_socket = far;
    *out = r;
    return 0;
}

int relay_open(uv_loop_t *loop, struct links *links, const struct id *node, enum peer_request kind,
               const struct volume_files *request, uint64_t *sent, struct relay **out,
               int *out_socket)
{
    struct relay *r = NULL;
    int rc = relay_new(loop, &r, out_socket);

    if (r == NULL)
        return rc;
    r->socket.sent = sent;
    rc = peer_open(links, node, kind, request, &socket_stream_peer_ops, &r->socket.stream);
    if (rc < 0) {
        uv_close((uv_handle_t *)&r->socket.poll, on_closed);
        close(*out_socket);
        return rc;
    }
    socket_stream_start(&r->socket);
    *out = r;
    return 0;
}

int relay_accept(uv_loop_t *loop, struct link_stream *stream, struct relay **out, int *out_socket)
{
    int rc = relay_new(loop, out, out_socket);

    if (rc == 0) {
        peer_stream_accept(&(*out)->socket.stream, &socket_stream_peer_ops, stream);
        socket_stream_start(&(*out)->socket);
    }
    return rc;
}

void relay_release(struct relay *r)
{
    r->is_released = true;
    if (!r->socket.is_open)
        uv_close((uv_handle_t *)&r->socket.poll, on_closed);
}

int relay_close(struct relay *r, int status)
{
    struct socket_stream *s = &r->socket;
    int outcome = r->outcome;

    r->is_released = true;
    r->status = status;
    s->sent = NULL;
    if (!s->is_open)
        uv_close((uv_handle_t *)&s->poll, on_closed);
    else if (s->stream.is_asking)
        peer_stream_abort(&s->stream, ERR_CLOSED);
    else if (s->is_drained)
        peer_stream_finish(&s->stream, status);
    return outcome;
}
