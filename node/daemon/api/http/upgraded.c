/* node/daemon/api/http/upgraded.c - Copies a process's input and output over an upgraded HTTP
 * connection. */
#include "node/daemon/api/http/upgraded.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/socket.h>

#include "base/byte_order.h"
#include "base/check.h"
#include "base/err.h"
#include "base/sys/socket.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/http/websocket.h"

#define OUT_MAX       (4 * MIB)
#define OUT_HIGH      (256 * KIB)
#define READ_BYTES    (32 * KIB)
#define RETRY_MS      10 /* while the process does not read its input */
#define FRAME_FAILURE 3  /* in place of an output's number; Docker's clients fail with its text */

struct upgraded_conn {
    struct upgraded *upgraded;
    struct MHD_UpgradeResponseHandle *urh;
    int fd;
    uv_poll_t poll;
    uv_timer_t retry;
    unsigned open_handles;
    struct pump in, out;
    struct websocket websocket;
    bool starting; /* inside a callback of libmicrohttpd, which does not allow closing */
    bool closing;
};

static void advance(struct upgraded_conn *c);

/* --- Processes of this host ----------------------------------------------------------------- */

static void log_hold(void *logs, bool is_held)
{
    (is_held ? runtime_logs_hold : runtime_logs_resume)(logs);
}

static void log_close(void *logs)
{
    runtime_logs_close(logs);
}

const struct process_ops upgraded_log_ops = { .hold = log_hold, .close = log_close };

/* --- Start and end ---------------------------------------------------------------------- */

static void end_if_idle(struct upgraded *s)
{
    if (s->process != NULL || s->conn != NULL || s->plain != NULL || s->awaited || !s->listed)
        return;
    s->listed = false;
    list_remove(&s->link);
    if (s->on_idle != NULL)
        s->on_idle(s);
}

void upgraded_begin(struct upgraded *s, struct api *api)
{
    s->api = api;
    if (!s->listed)
        list_push_back(&api->upgraded, &s->link);
    s->listed = true;
    api->pending++; /* until its end */
}

void upgraded_begun(struct upgraded *s, const struct process_ops *ops, void *process)
{
    s->ops = ops;
    s->process = process;
    if (s->conn == NULL)
        return;
    if (s->conn->out.is_held) /* one process after another */
        ops->hold(process, /*is_held=*/true);
    if (s->conn->in.is_over && s->input && ops->shut_input != NULL)
        ops->shut_input(process);
}

void upgraded_not_begun(struct upgraded *s, int err, const char *why)
{
    upgraded_on_end(s, err, why, 0);
}

/* --- The connection ------------------------------------------------------------------------- */

static void on_handle_closed(uv_handle_t *handle)
{
    struct upgraded_conn *c = handle->data;
    struct upgraded *s = c->upgraded;
    struct api *api = s->api;

    if (--c->open_handles > 0)
        return;
    pump_deinit(&c->in);
    pump_deinit(&c->out);
    free(c);
    s->conn = NULL;
    end_if_idle(s);
    api_forget(api);
}

static void close_conn(struct upgraded_conn *c, bool close_process)
{
    struct upgraded *s = c->upgraded;

    CHECK(!c->starting);
    if (c->closing)
        return;
    c->closing = true;
    (void)uv_poll_stop(&c->poll);                               /* cannot fail */
    (void)MHD_upgrade_action(c->urh, MHD_UPGRADE_ACTION_CLOSE); /* frees the descriptor */
    api_kick(s->api);
    uv_close((uv_handle_t *)&c->poll, on_handle_closed);
    uv_close((uv_handle_t *)&c->retry, on_handle_closed);
    if (s->process != NULL && close_process)
        s->ops->close(s->process);
    else if (s->process != NULL && c->out.is_held)
        s->ops->hold(s->process, /*is_held=*/false); /* its output is discarded */
}

static void on_poll(uv_poll_t *poll, int status, UNUSED int events)
{
    if (status < 0)
        close_conn(poll->data, /*close_process=*/true);
    else
        advance(poll->data);
}

static void on_retry(uv_timer_t *timer)
{
    advance(timer->data);
}

static int write_input(struct pump *p, struct slice bytes)
{
    struct upgraded *s = CONTAINER_OF(p, struct upgraded_conn, in)->upgraded;
    bool is_full = s->conn->starting ||
                   (s->process != NULL && s->input &&
                    (s->ops->write == NULL || s->ops->write(s->process, bytes) == ERR_FULL));

    return is_full ? ERR_FULL : (int)bytes.len; /* also when its input is closed */
}

static void on_input_end(struct pump *p, UNUSED int outcome)
{
    const struct upgraded *s = CONTAINER_OF(p, struct upgraded_conn, in)->upgraded;

    if (s->process != NULL && s->input && s->ops->shut_input != NULL)
        s->ops->shut_input(s->process);
}

/* The connection closes once the rest is sent. */
static void finish_output(struct upgraded_conn *c)
{
    uint8_t last[WEBSOCKET_HEAD_MAX];

    if (c->upgraded->is_websocket && !c->out.is_finished)
        (void)pump_put(&c->out, slice_of(last, websocket_head(WEBSOCKET_CLOSE, 0, last)),
                       slice_of("", 0)); /* a failure ends the output too */
    pump_finish(&c->out, 0);
}

static void take_typed(struct upgraded_conn *c, struct slice input)
{
    struct upgraded *s = c->upgraded;
    bool has_detached = false;
    struct buf typed;
    int rc = 0;

    buf_init(&typed, 2 * READ_BYTES);
    if (s->tty && s->input && !c->starting) {
        has_detached = detach_keys_filter(&s->keys, input, &typed, &rc);
        input = buf_slice(&typed);
    }
    if (rc < 0)
        pump_finish(&c->in, rc);
    else
        (void)pump_put(&c->in, slice_of("", 0), input); /* a failure ends the input */
    buf_deinit(&typed);
    if (has_detached && s->on_detach != NULL)
        s->on_detach(s);
    if (has_detached)
        close_conn(c, !s->outlives_detach);
}

static void take_frames(struct upgraded_conn *c, struct slice frames)
{
    struct buf data, answers;
    int rc;

    buf_init(&data, frames.len + 1);
    buf_init(&answers, frames.len + WEBSOCKET_HEAD_MAX + WEBSOCKET_CONTROL_MAX);
    rc = websocket_read(&c->websocket, frames, &data, &answers);
    take_typed(c, buf_slice(&data));
    if (answers.len > 0)
        (void)pump_put(&c->out, slice_of("", 0), buf_slice(&answers)); /* a failure ends it */
    if (rc < 0)
        finish_output(c);
    buf_deinit(&data);
    buf_deinit(&answers);
}

static void take_input(struct upgraded_conn *c)
{
    uint8_t bytes[READ_BYTES];
    ssize_t n = recv(c->fd, bytes, sizeof(bytes), MSG_DONTWAIT);

    if (n == 0)
        pump_finish(&c->in, 0);
    else if (n > 0 && c->upgraded->is_websocket)
        take_frames(c, slice_of(bytes, (size_t)n));
    else if (n > 0)
        take_typed(c, slice_of(bytes, (size_t)n));
}

static int write_output(struct pump *p, struct slice bytes)
{
    const struct upgraded_conn *c = CONTAINER_OF(p, struct upgraded_conn, out);

    return c->starting || c->closing ? ERR_FULL : socket_send(c->fd, bytes);
}

static void hold_process(struct pump *p, bool is_held)
{
    const struct upgraded *s = CONTAINER_OF(p, struct upgraded_conn, out)->upgraded;

    if (s->process != NULL && !s->conn->closing)
        s->ops->hold(s->process, is_held);
}

/* The protocol has no way to tell a failure; the client learns of it from the exit code. */
static void on_output_end(struct pump *p, UNUSED int outcome)
{
    struct upgraded_conn *c = CONTAINER_OF(p, struct upgraded_conn, out);

    if (!c->starting)
        close_conn(c, /*close_process=*/true);
}

static void wait_for_more(struct upgraded_conn *c)
{
    int events = 0;

    if (c->in.is_held)
        (void)uv_timer_start(&c->retry, on_retry, RETRY_MS, 0); /* not closing, callback set */
    else if (!c->in.is_finished)
        events |= UV_READABLE;
    if (c->out.queue.len > 0)
        events |= UV_WRITABLE;
    if (events == 0)
        (void)uv_poll_stop(&c->poll); /* cannot fail */
    else if (uv_poll_start(&c->poll, events, on_poll) < 0)
        close_conn(c, /*close_process=*/true);
}

static void advance(struct upgraded_conn *c)
{
    struct upgraded *s = c->upgraded;

    if (c->closing || c->starting)
        return;
    pump_run(&c->in);
    if (!c->closing && !c->in.is_held && !c->in.is_finished)
        take_input(c);
    if (c->closing)
        return;
    if (c->out.is_over)
        close_conn(c, /*close_process=*/true);
    else if (s->ended)
        finish_output(c);
    else
        pump_run(&c->out);
    if (!c->closing)
        wait_for_more(c);
}

/* --- The process ---------------------------------------------------------------------------- */

void upgraded_on_output(void *owner, enum stream_source source, struct slice bytes)
{
    struct upgraded *s = owner;
    struct upgraded_conn *c = s->conn;
    uint8_t frame[WEBSOCKET_HEAD_MAX] = { (uint8_t)source };
    size_t frame_len = s->tty || s->is_http2 ? 0 : 8;

    be_put(frame + 4, bytes.len, 4);
    if (s->is_websocket)
        frame_len = websocket_head(WEBSOCKET_BINARY, bytes.len, frame);
    if (s->plain != NULL)
        (void)stream_write(s->plain, slice_of(frame, frame_len), bytes); /* false: it was cut off */
    if (c != NULL && !c->closing && pump_put(&c->out, slice_of(frame, frame_len), bytes))
        advance(c);
}

static void send_message(struct upgraded *s)
{
    if (s->message[0] == '\0')
        return;
    upgraded_on_output(s, s->is_cut ? FRAME_FAILURE : STREAM_STDERR, slice_of_str(s->message));
    upgraded_on_output(s, STREAM_STDERR, slice_of_str(s->tty ? "\r\n" : "\n"));
    if (s->conn != NULL || s->plain != NULL)
        s->message[0] = '\0'; /* sent */
}

static void end_plain(struct upgraded *s)
{
    struct request *r = s->plain;

    if (r == NULL)
        return;
    s->plain = NULL;
    r->stream.source = NULL;
    stream_end(r, 0);
    request_release(r);
}

void upgraded_on_end(void *owner, int err, const char *message, int exit_code)
{
    struct upgraded *s = owner;
    struct api *api = s->api;

    s->process = NULL;
    if (err < 0)
        (void)snprintf(s->message, sizeof(s->message), "%s",
                       message != NULL && message[0] != '\0' ? message : err_text(err));
    send_message(s);
    s->exit_code = err < 0 && exit_code == 0 ? 126 : exit_code;
    s->ended = true;
    if (s->conn != NULL)
        advance(s->conn);
    end_plain(s);
    end_if_idle(s);
    api_forget(api);
}

/* --- The upgrade --------------------------------------------------------------- */

static void on_start(uv_timer_t *timer)
{
    struct upgraded_conn *c = timer->data;

    c->starting = false;
    advance(c);
}

static bool open_conn(struct upgraded *s, struct MHD_UpgradeResponseHandle *urh, int fd,
                      struct slice extra)
{
    static const struct pump_ops in = { .write = write_input, .end = on_input_end };
    static const struct pump_ops out = { .write = write_output,
                                         .hold = hold_process,
                                         .end = on_output_end };
    struct upgraded_conn *c = calloc(1, sizeof(*c));

    if (c == NULL || uv_timer_init(s->api->cfg.loop, &c->retry) < 0) {
        free(c);
        return false;
    }
    c->upgraded = s;
    c->urh = urh;
    c->fd = fd;
    c->retry.data = c;
    c->poll.data = c;
    c->open_handles = 2;
    pump_init(&c->in, &in, 0, 2 * READ_BYTES + extra.len);
    pump_init(&c->out, &out, OUT_HIGH, OUT_MAX);
    s->conn = c;
    s->api->pending++; /* until the handles are closed */
    if (uv_poll_init(s->api->cfg.loop, &c->poll, fd) < 0) {
        c->open_handles = 1;
        c->closing = true;
        uv_close((uv_handle_t *)&c->retry, on_handle_closed);
        return false;
    }
    c->starting = true;
    if (s->is_websocket)
        take_frames(c, extra);
    else
        (void)pump_put(&c->in, slice_of("", 0), extra); /* a failure ends the input */
    (void)uv_timer_start(&c->retry, on_start, 0, 0);    /* not closing, callback set */
    return true;
}

static void on_upgrade(void *cls, UNUSED struct MHD_Connection *connection, UNUSED void *state,
                       const char *extra, size_t extra_len, MHD_socket fd,
                       struct MHD_UpgradeResponseHandle *urh)
{
    struct request *r = cls;
    struct upgraded *s = r->upgraded;

    CHECK(s != NULL && s->conn == NULL);
    r->upgraded = NULL;
    s->awaited = false;
    if (!open_conn(s, urh, fd, slice_of(extra, extra_len))) {
        (void)MHD_upgrade_action(urh, MHD_UPGRADE_ACTION_CLOSE);
        upgraded_lost(s);
        return;
    }
    if (r->on_taken != NULL)
        r->on_taken(s);
    send_message(s);
}

/* --- Without an upgrade --------------------------------------------------------------------- */

static void hold_plain(struct request *r, bool is_held)
{
    struct upgraded *s = r->stream.source;

    if (s != NULL && s->process != NULL)
        s->ops->hold(s->process, is_held);
}

static void lose_plain(struct request *r)
{
    struct upgraded *s = r->stream.source;

    if (s == NULL)
        return; /* all was sent */
    end_plain(s);
    upgraded_lost(s);
}

static void take_plain(struct request *r, struct upgraded *s, const char *content_type,
                       void (*on_taken)(struct upgraded *s))
{
    r->stream.source = s;
    r->stream.on_hold = hold_plain;
    r->stream.on_gone = lose_plain;
    if (!stream_open(r, content_type)) {
        r->stream.source = NULL;
        upgraded_lost(s);
        return;
    }
    /* Docker's clients read such a stream up to the end of the connection. */
    (void)MHD_set_response_options(r->response, MHD_RF_HTTP_1_0_COMPATIBLE_STRICT, MHD_RO_END);
    request_hold(r);
    s->plain = r;
    if (on_taken != NULL)
        on_taken(s);
    send_message(s);
    if (s->ended)
        end_plain(s);
    s->awaited = false;
    end_if_idle(s);
}

static bool accept_websocket(const struct request *r, char out[WEBSOCKET_ACCEPT_MAX])
{
    return strcasecmp(str_or_empty(request_header(r, "Upgrade")), "websocket") == 0 &&
           strcmp(str_or_empty(request_header(r, "Sec-WebSocket-Version")), "13") == 0 &&
           websocket_accept(str_or_empty(request_header(r, "Sec-WebSocket-Key")), out);
}

bool upgraded_check_websocket(struct request *r)
{
    char accept[WEBSOCKET_ACCEPT_MAX];

    if (accept_websocket(r, accept))
        return true;
    reply_status(r, MHD_HTTP_BAD_REQUEST,
                 "not a WebSocket handshake: needs the headers Upgrade: websocket, "
                 "Sec-WebSocket-Version: 13 and Sec-WebSocket-Key");
    return false;
}

void upgraded_take(struct request *r, struct upgraded *s, void (*on_taken)(struct upgraded *s))
{
    const char *content_type = s->tty || r->minor < 42
                                   ? "application/vnd.docker.raw-stream"
                                   : "application/vnd.docker.multiplexed-stream";
    char accept[WEBSOCKET_ACCEPT_MAX];

    s->api = r->api;
    if (!s->listed)
        list_push_back(&r->api->upgraded, &s->link);
    s->listed = true;
    s->awaited = true;
    if (request_header(r, "Upgrade") == NULL) {
        take_plain(r, s, content_type, on_taken);
        return;
    }
    r->upgraded = s;
    r->on_taken = on_taken;
    reply_upgrade(r, on_upgrade, s->is_websocket ? "websocket" : s->is_http2 ? "h2c" : "tcp");
    if (!s->is_websocket)
        reply_header(r, "Content-Type", content_type);
    else if (accept_websocket(r, accept))
        reply_header(r, "Sec-WebSocket-Accept", accept);
}

void upgraded_lost(struct upgraded *s)
{
    s->awaited = false;
    if (s->process != NULL)
        s->ops->close(s->process);
    else
        end_if_idle(s);
}

/* --- Of the server -------------------------------------------------------------------------- */

void upgraded_sweep(struct api *api)
{
    LIST_EACH_SAFE (it, &api->upgraded) {
        struct upgraded *s = CONTAINER_OF(it, struct upgraded, link);
        struct pollfd p = { .fd = s->conn != NULL && !s->conn->closing ? s->conn->fd : -1 };

        /* Only both directions closed is gone: one alone is the end of the process's input. */
        if (p.fd >= 0 && poll(&p, 1, 0) == 1 && (p.revents & (POLLHUP | POLLERR)) != 0)
            close_conn(s->conn, /*close_process=*/true);
    }
}

void upgraded_close(struct api *api)
{
    LIST_EACH_SAFE (it, &api->upgraded) {
        struct upgraded *s = CONTAINER_OF(it, struct upgraded, link);

        if (s->conn != NULL)
            close_conn(s->conn, /*close_process=*/true);
        else if (s->process != NULL)
            s->ops->close(s->process);
    }
}
