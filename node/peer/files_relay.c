#include "node/peer/files_relay.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "node/peer/task_stream.h"

#define IN_MAX (LINK_STREAM_WINDOW + EXEC_FRAME_LEN_MAX + EXEC_FRAME_HEADER_LEN)

static void on_socket(uv_poll_t *poll, int status, int events);

/* --- Closing */

static void on_poll_closed(uv_handle_t *handle)
{
    struct files_relay *r = handle->data;

    (void)close(r->socket); /* what was sent stays readable */
    buf_deinit(&r->in);
    buf_deinit(&r->out);
    r->ops->on_closed(r, r->reason);
}

static void on_stream_closed(void *ctx, struct link_stream *s, int reason)
{
    struct files_relay *r = ctx;

    (void)s;
    if (r->open_count != NULL)
        (*r->open_count)--;
    r->stream = NULL;
    r->reason = reason < 0 ? reason : ERR_CLOSED;
    uv_close((uv_handle_t *)&r->poll, on_poll_closed);
}

void files_relay_close(struct files_relay *r, int reason)
{
    if (r->stream == NULL)
        return;
    link_stream_reset(r->stream, reason);
    on_stream_closed(r, NULL, reason);
}

static int end_socket(struct files_relay *r)
{
    r->has_socket_ended = true;
    return r->ops->on_socket_end(r);
}

static void watch(struct files_relay *r, int events)
{
    int rc = uv_poll_start(&r->poll, events, on_socket);

    if (rc < 0)
        files_relay_close(r, rc);
}

/* --- From the socket to the stream */

/* `rc` is that of adding to `out`. */
static void flush(struct files_relay *r, int rc)
{
    if (r->stream == NULL)
        return;
    if (rc < 0 || !task_stream_flush(r->stream, &r->out))
        files_relay_close(r, rc < 0 ? rc : -ENOMEM);
    else if (r->is_sender && !r->has_socket_ended && r->out.len == 0)
        watch(r, UV_READABLE);
}

void files_relay_send(struct files_relay *r, enum exec_frame_kind kind, const struct fields *type,
                      const void *message)
{
    if (r->stream != NULL)
        flush(r, type == NULL ? exec_frame_put(&r->out, kind, slice_of(NULL, 0))
                              : exec_frame_put_message(&r->out, kind, type, message));
}

static int read_socket(struct files_relay *r)
{
    uint8_t bytes[EXEC_FRAME_LEN_MAX];
    ssize_t n = read(r->socket, bytes, sizeof(bytes));

    if (n < 0)
        return errno == EAGAIN ? 0 : err_errno();
    return n == 0 ? end_socket(r)
                  : exec_frame_put(&r->out, r->ops->sent, slice_of(bytes, (size_t)n));
}

/* --- From the stream to the socket */

/* Bytes for a socket that has ended are dropped.  -EAGAIN: the socket is full */
static int write_socket(struct files_relay *r, struct slice bytes)
{
    if (r->is_sender)
        return ERR_MALFORMED;
    while (!r->has_socket_ended && r->passed < bytes.len) {
        ssize_t n = send(r->socket, bytes.ptr + r->passed, bytes.len - r->passed, MSG_NOSIGNAL);

        if (n < 0)
            return errno == EAGAIN ? -EAGAIN : end_socket(r);
        r->passed += (size_t)n;
    }
    r->passed = 0;
    return 0;
}

static void take_frames(struct files_relay *r)
{
    size_t at = 0;
    int rc = 0;

    while (rc == 0 && r->stream != NULL && at < r->in.len) {
        struct exec_frame f;
        int len = exec_frame_take(slice_of(r->in.ptr + at, r->in.len - at), &f);

        if (len <= 0) {
            rc = len;
            break;
        }
        rc = f.kind == r->ops->received ? write_socket(r, f.bytes) : r->ops->on_frame(r, &f);
        at += rc == 0 ? (size_t)len : 0;
    }
    if (r->stream == NULL)
        return;
    buf_consume(&r->in, at);
    if (at > 0)
        link_stream_consume(r->stream, at);
    if (rc == -EAGAIN)
        watch(r, UV_WRITABLE);
    else if (rc < 0)
        files_relay_close(r, rc);
}

/* --- Events */

static void on_socket(uv_poll_t *poll, int status, int events)
{
    struct files_relay *r = poll->data;

    (void)status; /* shows at the read or write */
    (void)events;
    (void)uv_poll_stop(poll); /* cannot fail */
    if (r->is_sender)
        flush(r, read_socket(r));
    else
        take_frames(r);
}

static void on_data(void *ctx, struct link_stream *s, struct slice data)
{
    struct files_relay *r = ctx;

    (void)s;
    if (buf_append_slice(&r->in, data) < 0)
        files_relay_close(r, -ENOMEM);
    else
        take_frames(r);
}

static void on_writable(void *ctx, struct link_stream *s)
{
    (void)s;
    flush(ctx, 0);
}

/* These streams are reset, never finished. */
static void on_finish(void *ctx, struct link_stream *s, int status)
{
    (void)s;
    (void)status;
    files_relay_close(ctx, ERR_MALFORMED);
}

const struct link_stream_callbacks files_relay_callbacks = {
    .on_data = on_data,
    .on_writable = on_writable,
    .on_finish = on_finish,
    .on_closed = on_stream_closed,
};

int files_relay_open(struct files_relay *r, uv_loop_t *loop)
{
    int rc = uv_poll_init(loop, &r->poll, r->socket); /* makes it non-blocking */

    if (rc < 0)
        return rc;
    r->poll.data = r;
    if (r->open_count != NULL)
        (*r->open_count)++;
    buf_init(&r->in, IN_MAX);
    buf_init(&r->out, FILES_NOTES_BYTES_MAX);
    if (r->is_sender)
        (void)uv_poll_start(&r->poll, UV_READABLE, on_socket); /* the socket has no other watcher */
    return 0;
}
