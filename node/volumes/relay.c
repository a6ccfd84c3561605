#include "node/volumes/relay.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/collections/list.h"
#include "base/err.h"

struct relay {
    struct peer_stream stream;
    uv_poll_t poll;
    int fd;
    uint64_t *sent;
    int outcome, status;
    bool is_held, is_full; /* the peer is slow; the socket is */
    bool is_drained, is_ended, is_released;
};

static void on_poll(uv_poll_t *poll, int status, int events);

static void on_closed(uv_handle_t *handle)
{
    struct relay *r = handle->data;

    close(r->fd);
    free(r);
}

static void update(struct relay *r)
{
    int events = (r->is_held || r->is_drained ? 0 : UV_READABLE) | (r->is_full ? UV_WRITABLE : 0);

    if (uv_is_closing((uv_handle_t *)&r->poll))
        return;
    if (r->is_ended && r->is_released)
        uv_close((uv_handle_t *)&r->poll, on_closed);
    else if (r->is_ended || events == 0)
        (void)uv_poll_stop(&r->poll); /* neither fails for an open handle */
    else
        (void)uv_poll_start(&r->poll, events, on_poll);
}

static int take(struct peer_stream *s, struct slice bytes)
{
    struct relay *r = CONTAINER_OF(s, struct relay, stream);
    ssize_t n = send(r->fd, bytes.ptr, bytes.len, MSG_NOSIGNAL);

    if (n >= 0)
        return (int)n;
    if (errno != EAGAIN && errno != EINTR)
        return (int)bytes.len; /* the program has gone; its last words are still to be sent */
    r->is_full = true;
    update(r);
    return ERR_FULL;
}

static void hold(struct peer_stream *s, bool is_held)
{
    struct relay *r = CONTAINER_OF(s, struct relay, stream);

    r->is_held = is_held;
    update(r);
}

static void on_finish(struct peer_stream *s)
{
    (void)shutdown(CONTAINER_OF(s, struct relay, stream)->fd, SHUT_WR);
}

static void on_end(struct peer_stream *s, int outcome)
{
    struct relay *r = CONTAINER_OF(s, struct relay, stream);

    r->outcome = outcome;
    r->is_ended = true;
    (void)shutdown(r->fd, SHUT_RDWR);
    update(r);
}

static const struct peer_stream_ops ops = {
    .take = take, .hold = hold, .on_finish = on_finish, .on_end = on_end
};

static void read_socket(struct relay *r)
{
    uint8_t chunk[64 * KIB];
    ssize_t n = read(r->fd, chunk, sizeof(chunk));

    if (n > 0) {
        if (r->sent != NULL)
            *r->sent += (uint64_t)n;
        (void)peer_stream_send(&r->stream, slice_of("", 0), slice_of(chunk, (size_t)n));
    } else if (n == 0 || (errno != EAGAIN && errno != EINTR)) {
        r->is_drained = true;
        if (r->is_released)
            peer_stream_finish(&r->stream, r->status);
    }
}

static void on_poll(uv_poll_t *poll, UNUSED int status, UNUSED int events)
{
    struct relay *r = poll->data;

    if (r->is_full) {
        r->is_full = false;
        peer_stream_resume(&r->stream);
    }
    if (!r->is_ended && !r->is_held && !r->is_drained)
        read_socket(r);
    update(r);
}

static int relay_new(uv_loop_t *loop, struct relay **out, int *out_socket)
{
    struct relay *r = calloc(1, sizeof(*r));
    int fds[2], rc;

    if (r == NULL)
        return -ENOMEM;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) < 0) {
        free(r);
        return -EMFILE;
    }
    rc = uv_poll_init(loop, &r->poll, fds[0]); /* makes it non-blocking */
    if (rc < 0) {
        close(fds[0]);
        close(fds[1]);
        free(r);
        return rc;
    }
    r->poll.data = r;
    r->fd = fds[0];
    *out_socket = fds[1];
    *out = r;
    return 0;
}

int relay_open(uv_loop_t *loop, struct links *links, const struct id *node,
               const struct volume_files *request, uint64_t *sent, struct relay **out,
               int *out_socket)
{
    struct relay *r = NULL;
    int rc = relay_new(loop, &r, out_socket);

    if (r == NULL)
        return rc;
    r->sent = sent;
    rc = peer_open(links, node, PEER_VOLUME_FILES, request, &ops, &r->stream);
    r->is_ended = r->is_released = rc < 0;
    update(r);
    if (rc < 0)
        close(*out_socket);
    else
        *out = r;
    return rc;
}

int relay_accept(uv_loop_t *loop, struct link_stream *stream, struct relay **out, int *out_socket)
{
    int rc = relay_new(loop, out, out_socket);

    if (rc == 0) {
        peer_stream_accept(&(*out)->stream, &ops, stream);
        update(*out);
    }
    return rc;
}

int relay_close(struct relay *r, int status)
{
    int outcome = r->outcome;

    r->is_released = true;
    r->status = status;
    r->sent = NULL;
    if (!r->is_ended && r->stream.is_asking)
        peer_stream_abort(&r->stream, ERR_CLOSED);
    else if (!r->is_ended && r->is_drained)
        peer_stream_finish(&r->stream, status);
    update(r);
    return outcome;
}
