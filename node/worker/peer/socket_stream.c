/* node/worker/peer/socket_stream.c - Copies bytes both ways between a socket and a stream between
 * nodes. */
#include "node/worker/peer/socket_stream.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/socket.h"

static void on_poll(uv_poll_t *poll, int status, int events);

static bool may_read(const struct socket_stream *s)
{
    return s->is_open && !s->awaits_greeting && !s->is_held && !s->is_drained;
}

static void watch(struct socket_stream *s)
{
    int events = (may_read(s) ? UV_READABLE : 0) | (s->is_open && s->is_full ? UV_WRITABLE : 0);

    if (!uv_is_closing((uv_handle_t *)&s->poll))
        (void)uv_poll_start(&s->poll, events, on_poll); /* has no other watcher; no events: stops */
}

static int take(struct peer_stream *stream, struct slice bytes)
{
    struct socket_stream *s = CONTAINER_OF(stream, struct socket_stream, stream);
    int n = s->awaits_greeting ? 1 : socket_send(s->fd, bytes);

    if (s->awaits_greeting || n == ERR_FULL) {
        s->awaits_greeting = false;
        s->is_full = n == ERR_FULL;
        watch(s);
    }
    return n >= 0 || n == ERR_FULL ? n : (int)bytes.len;
}

static void hold(struct peer_stream *stream, bool is_held)
{
    struct socket_stream *s = CONTAINER_OF(stream, struct socket_stream, stream);

    s->is_held = is_held;
    watch(s);
}

static void on_finish(struct peer_stream *stream)
{
    const struct socket_stream *s = CONTAINER_OF(stream, struct socket_stream, stream);

    if (s->awaits_greeting)
        peer_stream_abort(stream, ERR_MALFORMED);
    else
        (void)shutdown(s->fd, SHUT_WR); /* fails if its other end has gone */
}

static void on_end(struct peer_stream *stream, int outcome)
{
    struct socket_stream *s = CONTAINER_OF(stream, struct socket_stream, stream);

    s->is_open = false;
    watch(s);
    s->ops->on_end(s, outcome);
}

const struct peer_stream_ops socket_stream_peer_ops = {
    .take = take, .hold = hold, .on_finish = on_finish, .on_end = on_end
};

static void read_socket(struct socket_stream *s)
{
    uint8_t chunk[64 * KIB];
    ssize_t n = read(s->fd, chunk, sizeof(chunk));

    if (n > 0) {
        if (s->sent != NULL)
            *s->sent += (uint64_t)n;
        (void)peer_stream_send(&s->stream, slice_of("", 0), slice_of(chunk, (size_t)n));
    } else if (n == 0 || (errno != EAGAIN && errno != EINTR)) {
        s->is_drained = true;
        if (s->ops->on_drained != NULL)
            s->ops->on_drained(s);
        else
            peer_stream_finish(&s->stream, 0);
    }
}

static void on_poll(uv_poll_t *poll, UNUSED int status, UNUSED int events)
{
    struct socket_stream *s = CONTAINER_OF(poll, struct socket_stream, poll);

    if (s->is_full) {
        s->is_full = false;
        peer_stream_resume(&s->stream);
    }
    if (may_read(s))
        read_socket(s);
    watch(s);
}

void socket_stream_start(struct socket_stream *s)
{
    s->is_open = true;
    watch(s);
}

void socket_stream_greet(struct socket_stream *s)
{
    (void)peer_stream_send(&s->stream, slice_of("", 0), slice_of("\1", 1)); /* on_end tells */
}
