/* node/worker/peer/files_relay.c - Passes an archive of a task's files between a socket and another
 * node. */
#include "node/worker/peer/files_relay.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"

static void on_socket(uv_poll_t *poll, int status, int events);

/* --- Closing */

static void on_poll_closed(uv_handle_t *handle)
{
    struct files_relay *r = handle->data;

    (void)close(r->socket); /* what was sent stays readable */
    r->ops->on_closed(r, r->stream.outcome < 0 ? r->stream.outcome : ERR_CLOSED);
}

static void on_stream_end(struct peer_stream *s, UNUSED int outcome)
{
    struct files_relay *r = CONTAINER_OF(s, struct files_relay, stream);

    if (r->open_count != NULL)
        (*r->open_count)--;
    uv_close((uv_handle_t *)&r->poll, on_poll_closed);
}

/* These streams are reset, never finished. */
static void on_finish(struct peer_stream *s)
{
    peer_stream_abort(s, ERR_MALFORMED);
}

static int end_socket(struct files_relay *r)
{
    r->has_socket_ended = true;
    return r->ops->on_socket_end(r);
}

static void watch(struct files_relay *r, int events)
{
    int rc = uv_poll_start(&r->poll, events, on_socket); /* no events: stops */

    if (rc < 0)
        peer_stream_abort(&r->stream, rc);
}

/* --- From the socket to the stream */

static void hold(struct peer_stream *s, bool is_held)
{
    struct files_relay *r = CONTAINER_OF(s, struct files_relay, stream);

    if (r->is_sender && !r->has_socket_ended)
        watch(r, is_held ? 0 : UV_READABLE);
}

static int read_socket(struct files_relay *r)
{
    uint8_t bytes[EXEC_FRAME_LEN_MAX];
    ssize_t n = read(r->socket, bytes, sizeof(bytes));

    if (n < 0)
        return errno == EAGAIN ? 0 : err_errno();
    if (n > 0) {
        (void)task_stream_send(&r->stream, r->ops->sent, slice_of(bytes, (size_t)n));
        return 0;
    }
    watch(r, 0);
    return end_socket(r);
}

/* --- From the stream to the socket */

/* Bytes for a socket that has ended are dropped.  ERR_FULL: the socket is full */
static int write_socket(struct files_relay *r, struct slice bytes)
{
    if (r->is_sender)
        return ERR_MALFORMED;
    while (!r->has_socket_ended && r->passed < bytes.len) {
        ssize_t n = send(r->socket, bytes.ptr + r->passed, bytes.len - r->passed, MSG_NOSIGNAL);

        if (n < 0 && errno != EAGAIN)
            return end_socket(r);
        if (n < 0) {
            watch(r, UV_WRITABLE);
            return ERR_FULL;
        }
        r->passed += (size_t)n;
    }
    r->passed = 0;
    return 0;
}

static int take(struct peer_stream *s, struct slice bytes)
{
    struct files_relay *r = CONTAINER_OF(s, struct files_relay, stream);
    struct exec_frame f;
    int len = exec_frame_take(bytes, &f), rc;

    if (len <= 0)
        return len;
    rc = f.kind == r->ops->received ? write_socket(r, f.bytes) : r->ops->on_frame(r, &f);
    return rc < 0 ? rc : len;
}

/* --- Events */

static void on_socket(uv_poll_t *poll, int status, UNUSED int events)
{
    struct files_relay *r = poll->data;
    int rc = r->is_sender ? read_socket(r) : uv_poll_stop(poll);

    if (rc == 0 && r->is_sender && !r->has_socket_ended)
        rc = status; /* libuv has stopped polling */
    if (rc < 0)
        peer_stream_abort(&r->stream, rc);
    else
        peer_stream_resume(&r->stream);
}

const struct peer_stream_ops files_relay_stream_ops = { .take = take,
                                                        .hold = hold,
                                                        .on_finish = on_finish,
                                                        .on_end = on_stream_end,
                                                        .backlog_max = FILES_NOTES_BYTES_MAX };

void files_relay_start(struct files_relay *r)
{
    r->poll.data = r;
    if (r->open_count != NULL)
        (*r->open_count)++;
    if (r->is_sender)
        (void)uv_poll_start(&r->poll, UV_READABLE, on_socket); /* the socket has no other watcher */
}
