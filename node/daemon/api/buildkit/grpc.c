/* node/daemon/api/buildkit/grpc.c - Maps gRPC's calls to the streams of nghttp2. */
#include "node/daemon/api/buildkit/grpc.h"

#include <nghttp2/nghttp2.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/text/scan.h"

struct grpc {
    nghttp2_session *http;
    struct list calls;
    bool is_server;
    void (*wake)(void *ctx);
    void *ctx;
};

static nghttp2_nv header(const char *name, const char *value)
{
    return (nghttp2_nv){ unconst(name), unconst(value), strlen(name), strlen(value), 0 };
}

/* --- The life of a call */

static struct grpc_call *new_call(struct grpc *g)
{
    struct grpc_call *c = calloc(1, sizeof(*c));

    if (c == NULL)
        return NULL;
    c->grpc = g;
    buf_init(&c->in, MESSAGE_HEAD_LEN + MESSAGE_LEN_MAX + GRPC_WINDOW);
    buf_init(&c->out, GRPC_BACKLOG_MAX);
    list_push_back(&g->calls, &c->link);
    return c;
}

static void free_if_unused(struct grpc_call *c)
{
    if (c->is_owned || c->grpc != NULL)
        return;
    buf_wipe(&c->in); /* secrets and passwords */
    buf_deinit(&c->out);
    free(c);
}

static void detach(struct grpc_call *c)
{
    if (!c->is_over)
        c->err = errmsg_set(&c->why, ERR_CLOSED, "the client has disconnected");
    c->is_over = true;
    c->grpc = NULL;
    list_remove(&c->link);
    free_if_unused(c);
}

static void reset(struct grpc_call *c, int err)
{
    c->is_over = true;
    c->err = errmsg_system(&c->why, err, "a message");
    if (c->grpc == NULL)
        return;
    /* Without memory the stream stays until the connection ends. */
    (void)nghttp2_submit_rst_stream(c->grpc->http, 0, c->id, NGHTTP2_CANCEL);
    c->grpc->wake(c->grpc->ctx);
}

static void release(struct grpc_call **call)
{
    (*call)->is_owned = false;
    free_if_unused(*call);
    *call = NULL;
}

/* --- Input */

static int on_begin(nghttp2_session *http, const nghttp2_frame *frame, void *g)
{
    struct grpc_call *c;

    if (frame->hd.type != NGHTTP2_HEADERS || frame->headers.cat != NGHTTP2_HCAT_REQUEST)
        return 0;
    c = new_call(g);
    if (c == NULL)
        return NGHTTP2_ERR_CALLBACK_FAILURE;
    c->id = frame->hd.stream_id;
    return nghttp2_session_set_stream_user_data(http, c->id, c);
}

static void unescape(struct slice s, char *out, size_t cap)
{
    size_t len = 0;

    for (size_t i = 0; i < s.len && len + 1 < cap; i++) {
        int byte = s.ptr[i];

        if (byte == '%' && i + 2 < s.len && hex_value(s.ptr[i + 1]) >= 0 &&
            hex_value(s.ptr[i + 2]) >= 0) {
            byte = hex_value(s.ptr[i + 1]) * 16 + hex_value(s.ptr[i + 2]);
            i += 2;
        }
        out[len++] = (char)byte;
    }
    out[len] = '\0';
}

static int err_of(struct slice status)
{
    if (slice_is(status, "5"))
        return ERR_NOT_FOUND;
    if (slice_is(status, "12"))
        return ERR_UNSUPPORTED;
    return slice_is(status, "0") ? 0 : -EREMOTEIO;
}

static int on_header(nghttp2_session *http, const nghttp2_frame *frame, const uint8_t *name_ptr,
                     size_t name_len, const uint8_t *value_ptr, size_t value_len,
                     UNUSED uint8_t flags, UNUSED void *g)
{
    struct grpc_call *c = nghttp2_session_get_stream_user_data(http, frame->hd.stream_id);
    struct slice name = slice_of(name_ptr, name_len), value = slice_of(value_ptr, value_len);

    if (c == NULL || c->is_over || c->is_accepted)
        return 0;
    if (slice_is(name, ":path")) {
        unescape(value, c->method, sizeof(c->method));
    } else if (slice_is(name, "buildkit-controlapi-buildid")) {
        unescape(value, c->build_id, sizeof(c->build_id));
    } else if (slice_is(name, "grpc-message")) {
        unescape(value, c->why.text, sizeof(c->why.text));
    } else if (slice_is(name, "grpc-status")) {
        c->has_status = true;
        c->err = err_of(value);
    }
    return 0;
}

static int on_frame(nghttp2_session *http, const nghttp2_frame *frame, UNUSED void *g)
{
    struct grpc_call *c = nghttp2_session_get_stream_user_data(http, frame->hd.stream_id);

    if (c != NULL && c->has_status)
        c->is_over = true;
    return 0;
}

/* The peer may send more only while no whole message waits. */
static void confirm(struct grpc_call *c)
{
    if (c->is_over || c->whole_len > 0 || c->unconfirmed_len == 0)
        return;
    if (nghttp2_session_consume_stream(c->grpc->http, c->id, c->unconfirmed_len) < 0)
        reset(c, -ENOMEM);
    c->unconfirmed_len = 0;
    c->grpc->wake(c->grpc->ctx);
}

static int take_data(struct grpc_call *c, struct slice data)
{
    struct slice rest, message;
    int rc = buf_append_slice(&c->in, data);

    if (rc < 0)
        return rc;
    rest = slice_of(c->in.ptr + c->whole_len, c->in.len - c->whole_len);
    while ((rc = message_next(&rest, &message)) > 0)
        c->whole_len = c->in.len - rest.len;
    c->unconfirmed_len += data.len;
    confirm(c);
    return rc;
}

static int on_data(nghttp2_session *http, UNUSED uint8_t flags, int32_t id, const uint8_t *data,
                   size_t len, UNUSED void *g)
{
    struct grpc_call *c = nghttp2_session_get_stream_user_data(http, id);
    int rc = c != NULL && !c->is_over && len > 0 ? take_data(c, slice_of(data, len)) : 0;

    if (rc < 0)
        reset(c, rc);
    return nghttp2_session_consume_connection(http, len); /* a slow call holds up no other */
}

static int on_close(nghttp2_session *http, int32_t id, UNUSED uint32_t code, UNUSED void *g)
{
    struct grpc_call *c = nghttp2_session_get_stream_user_data(http, id);

    if (c != NULL) {
        c->grpc->wake(c->grpc->ctx);
        detach(c);
    }
    return 0;
}

int grpc_input(struct grpc *g, struct slice bytes)
{
    return nghttp2_session_mem_recv(g->http, bytes.ptr, bytes.len) < 0 ? ERR_MALFORMED : 0;
}

struct slice grpc_frames(const struct grpc_call *c)
{
    return slice_of(c->in.ptr, c->whole_len);
}

struct slice grpc_message(const struct grpc_call *c)
{
    struct slice frames = grpc_frames(c), message;

    return message_next(&frames, &message) > 0 ? message : slice_of("", 0);
}

void grpc_consume(struct grpc_call *c, size_t frames_len)
{
    buf_consume(&c->in, frames_len);
    c->whole_len -= frames_len;
    confirm(c);
}

/* --- Output */

static int send_status(const struct grpc_call *c)
{
    char text[3 * sizeof(c->why.text)] = "";
    nghttp2_nv trailers[2];
    size_t len = 0;

    for (const uint8_t *p = (const uint8_t *)c->why.text; *p != 0; p++)
        len += (size_t)snprintf(text + len, sizeof(text) - len,
                                *p <= ' ' || *p > '~' || *p == '%' ? "%%%02X" : "%c", *p);
    trailers[0] = header("grpc-status", c->err == 0 ? "0" : c->err == -ENOSYS ? "12" : "2");
    trailers[1] = header("grpc-message", text);
    return nghttp2_submit_trailer(c->grpc->http, c->id, trailers, ARRAY_LEN(trailers));
}

static ssize_t on_room(UNUSED nghttp2_session *http, UNUSED int32_t id, uint8_t *room, size_t cap,
                       uint32_t *flags, nghttp2_data_source *source, UNUSED void *g)
{
    struct grpc_call *c = source->ptr;
    size_t len = MIN(cap, c->out.len - c->sent_len);

    if (len == 0 && !c->is_shut)
        return NGHTTP2_ERR_DEFERRED;
    if (len > 0)
        memcpy(room, c->out.ptr + c->sent_len, len);
    c->sent_len += len;
    if (c->sent_len > c->out.len / 2) {
        buf_consume(&c->out, c->sent_len);
        c->sent_len = 0;
    }
    if (c->out.len > 0 || !c->is_shut)
        return (ssize_t)len;
    *flags |= NGHTTP2_DATA_FLAG_EOF;
    if (!c->grpc->is_server)
        return (ssize_t)len;
    *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
    return send_status(c) < 0 ? NGHTTP2_ERR_CALLBACK_FAILURE : (ssize_t)len;
}

int grpc_output(struct grpc *g, struct slice *out)
{
    const uint8_t *bytes = NULL;
    ssize_t len = nghttp2_session_mem_send(g->http, &bytes);

    if (len < 0 || (len == 0 && !nghttp2_session_want_read(g->http)))
        return ERR_CLOSED;
    *out = slice_of(bytes, (size_t)len);
    return 0;
}

static void flush(struct grpc_call *c)
{
    if (c->is_over) {
        buf_clear(&c->out);
        c->sent_len = 0;
    } else if (buf_error(&c->out) < 0) {
        reset(c, buf_error(&c->out));
    } else {
        (void)nghttp2_session_resume_data(c->grpc->http, c->id); /* fails if it is not waiting */
        c->grpc->wake(c->grpc->ctx);
    }
}

void grpc_send(struct grpc_call *c, const void *message)
{
    message_frame(&c->out, message);
    flush(c);
}

void grpc_send_frames(struct grpc_call *c, struct slice frames)
{
    buf_put(&c->out, frames.ptr, frames.len);
    flush(c);
}

void grpc_shut(struct grpc_call *c)
{
    c->is_shut = true;
    flush(c);
}

bool grpc_is_backed_up(const struct grpc_call *c)
{
    return !c->is_over && c->out.len - c->sent_len > GRPC_BACKLOG_HIGH;
}

/* --- A server's calls */

struct grpc_call *grpc_accept(struct grpc *g)
{
    const nghttp2_nv headers[] = { header(":status", "200"),
                                   header("content-type", "application/grpc") };

    LIST_EACH (it, &g->calls) {
        struct grpc_call *c = CONTAINER_OF(it, struct grpc_call, link);
        nghttp2_data_provider body = { .source.ptr = c, .read_callback = on_room };

        if (!g->is_server || c->is_accepted || c->is_over || c->whole_len == 0)
            continue;
        c->is_accepted = c->is_owned = true;
        if (nghttp2_submit_response(g->http, c->id, headers, ARRAY_LEN(headers), &body) < 0)
            reset(c, -ENOMEM);
        return c;
    }
    return NULL;
}

void grpc_finish(struct grpc_call **call, int err, const char *why)
{
    if (*call == NULL)
        return;
    (*call)->err = errmsg_set(&(*call)->why, err, "%s", err < 0 ? str_or(why, err_text(err)) : "");
    grpc_shut(*call);
    release(call);
}

void grpc_answer(struct grpc_call **call, const void *message)
{
    grpc_send(*call, message);
    grpc_finish(call, 0, NULL);
}

/* --- A client's calls */

static int32_t submit(struct grpc_call *c, const char *method, const struct grpc_header *headers)
{
    const nghttp2_nv fixed[] = {
        header(":method", "POST"), header(":scheme", "http"),
        header(":path", method),   header(":authority", "localhost"),
        header("te", "trailers"),  header("content-type", "application/grpc")
    };
    nghttp2_data_provider body = { .source.ptr = c, .read_callback = on_room };
    struct buf all;
    int32_t id = -1;

    buf_init(&all, GRPC_HEADERS_MAX);
    buf_put(&all, fixed, sizeof(fixed));
    for (; headers != NULL && headers->name != NULL; headers++)
        for (size_t i = 0; i < headers->values.count; i++) {
            nghttp2_nv one = header(headers->name, headers->values.items[i]);

            buf_put(&all, &one, sizeof(one));
        }
    if (buf_error(&all) == 0)
        id = nghttp2_submit_request(c->grpc->http, NULL, (void *)all.ptr, all.len / sizeof(*fixed),
                                    &body, c);
    buf_deinit(&all);
    return id;
}

struct grpc_call *grpc_start(struct grpc *g, const char *method, const struct grpc_header *headers)
{
    struct grpc_call *c = new_call(g);

    if (c == NULL)
        return NULL;
    c->id = submit(c, method, headers);
    if (c->id < 0) {
        detach(c);
        return NULL;
    }
    c->is_owned = true;
    g->wake(g->ctx);
    return c;
}

void grpc_drop(struct grpc_call **call)
{
    if (*call == NULL)
        return;
    reset(*call, ERR_CLOSED);
    release(call);
}

/* --- The connection */

static bool open_http(struct grpc *g)
{
    nghttp2_session_callbacks *callbacks = NULL;
    nghttp2_option *options = NULL;
    nghttp2_session *http;

    if (nghttp2_session_callbacks_new(&callbacks) == 0 && nghttp2_option_new(&options) == 0) {
        nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin);
        nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
        nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
        nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
        nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
        nghttp2_option_set_no_auto_window_update(options, 1);
        nghttp2_option_set_no_http_messaging(options, 1); /* buildx's :authority is not a host */
        nghttp2_option_set_max_send_header_block_length(options, GRPC_HEADERS_MAX);
        if ((g->is_server ? nghttp2_session_server_new2
                          : nghttp2_session_client_new2)(&http, callbacks, g, options) == 0)
            g->http = http;
    }
    nghttp2_option_del(options);
    nghttp2_session_callbacks_del(callbacks);
    return g->http != NULL;
}

struct grpc *grpc_open(bool is_server, void (*wake)(void *ctx), void *ctx)
{
    static const nghttp2_settings_entry settings[] = {
        { NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, GRPC_CALLS_MAX },
        { NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, GRPC_WINDOW },
        { NGHTTP2_SETTINGS_ENABLE_PUSH, 0 },
    };
    struct grpc *g = malloc(sizeof(*g));

    if (g == NULL)
        return NULL;
    *g = (struct grpc){ .is_server = is_server, .wake = wake, .ctx = ctx };
    list_init(&g->calls);
    if (open_http(g) && nghttp2_submit_settings(g->http, 0, settings, ARRAY_LEN(settings)) == 0 &&
        nghttp2_session_set_local_window_size(g->http, 0, 0, 4 * GRPC_WINDOW) == 0)
        return g;
    grpc_close(g);
    return NULL;
}

void grpc_close(struct grpc *g)
{
    if (g == NULL)
        return;
    nghttp2_session_del(g->http);
    LIST_EACH_SAFE (it, &g->calls)
        detach(CONTAINER_OF(it, struct grpc_call, link));
    free(g);
}
