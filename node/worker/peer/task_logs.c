/* node/worker/peer/task_logs.c - Reads the logs of tasks on any node, and serves those of this node. */
#include "node/worker/peer/task_logs.h"

#include <errno.h>
#include <stdlib.h>

#include "base/err.h"

#define RECORD_HEADER_LEN 14
#define RECORD_TEXT_MAX   (64 * KIB)

FIELDS_DEFINE(log_request, LOG_REQUEST_FIELDS);

/* --- Records */

static void put_header(uint8_t out[RECORD_HEADER_LEN], enum stream_source source, bool partial,
                       size_t len, wall_ns time)
{
    out[0] = (uint8_t)source;
    out[1] = partial;
    for (size_t i = 0; i < 4; i++)
        out[2 + i] = (uint8_t)(len >> (8 * i));
    for (size_t i = 0; i < 8; i++)
        out[6 + i] = (uint8_t)((uint64_t)time >> (8 * i));
}

static uint64_t get_number(const uint8_t *p, size_t len)
{
    uint64_t v = 0;

    for (size_t i = 0; i < len; i++)
        v |= (uint64_t)p[i] << (8 * i);
    return v;
}

/* --- Reading */

struct task_logs {
    struct peer_stream stream;
    struct task_log_callbacks callbacks;
    bool is_held;
};

static int take_record(struct peer_stream *s, struct slice bytes)
{
    const struct task_logs *l = CONTAINER_OF(s, struct task_logs, stream);
    const uint8_t *p = bytes.ptr;
    size_t len = bytes.len < RECORD_HEADER_LEN ? 0 : (size_t)get_number(p + 2, 4);

    if (l->is_held)
        return ERR_FULL;
    if (len > RECORD_TEXT_MAX)
        return ERR_MALFORMED;
    if (bytes.len < RECORD_HEADER_LEN + len)
        return 0;
    l->callbacks.on_record(
        l->callbacks.owner, p[0] == STREAM_STDERR ? STREAM_STDERR : STREAM_STDOUT,
        (wall_ns)get_number(p + 6, 8), slice_of(p + RECORD_HEADER_LEN, len), p[1] != 0);
    return (int)(RECORD_HEADER_LEN + len);
}

static void on_read(struct peer_stream *s, int outcome)
{
    struct task_logs *l = CONTAINER_OF(s, struct task_logs, stream);
    int err = outcome == ERR_NOT_FOUND ? 0 : outcome; /* a task without a container has no log */

    l->callbacks.on_end(l->callbacks.owner, err, err < 0 ? err_text(err) : "");
    free(l);
}

struct task_logs *task_logs_open(struct links *links, const struct task *task,
                                 const struct logs_options *options,
                                 const struct task_log_callbacks *callbacks)
{
    static const struct peer_stream_ops ops = { .take = take_record, .on_end = on_read };
    struct log_request request = { .task_id = task->id,
                                   .out = options->out,
                                   .err = options->err,
                                   .follow = options->follow,
                                   .since = options->since,
                                   .until = options->until,
                                   .tail = options->tail };
    struct task_logs *l = calloc(1, sizeof(*l));

    if (l == NULL || peer_open(links, &task->node_id, PEER_LOGS, &request, &ops, &l->stream) < 0) {
        free(l);
        return NULL;
    }
    l->callbacks = *callbacks;
    return l;
}

static void hold_logs(void *logs, bool is_held)
{
    struct task_logs *l = logs;

    l->is_held = is_held;
    if (!is_held)
        peer_stream_resume(&l->stream);
}

static void close_logs(void *logs)
{
    peer_stream_abort(&((struct task_logs *)logs)->stream, ERR_CLOSED);
}

const struct process_ops task_logs_ops = { .hold = hold_logs,

                                           .close = close_logs };

/* --- Serving */

struct serving {
    struct peer_stream stream;
    struct runtime_logs *logs; /* NULL: all is read */
};

static void on_record(void *owner, enum stream_source source, wall_ns time, struct slice text,
                      bool partial)
{
    struct serving *s = owner;
    uint8_t header[RECORD_HEADER_LEN];

    put_header(header, source, partial, text.len, time);
    (void)peer_stream_send(&s->stream, slice_of(header, sizeof(header)), text);
}

static void on_logs_end(void *owner, int err, UNUSED const char *message)
{
    struct serving *s = owner;

    s->logs = NULL;
    if (s->stream.is_over)
        free(s);
    else
        peer_stream_finish(&s->stream, err);
}

static void hold_reader(struct peer_stream *stream, bool is_held)
{
    struct serving *s = CONTAINER_OF(stream, struct serving, stream);

    (is_held ? runtime_logs_hold : runtime_logs_resume)(s->logs);
}

static void on_served(struct peer_stream *stream, UNUSED int outcome)
{
    struct serving *s = CONTAINER_OF(stream, struct serving, stream);

    if (s->logs != NULL)
        runtime_logs_close(s->logs); /* on_logs_end follows */
    else
        free(s);
}

int task_logs_serve(const struct peer_call *call)
{
    static const struct peer_stream_ops ops = { .hold = hold_reader, .on_end = on_served };
    const struct log_request *r = call->request;
    const struct logs_options options = { .out = r->out,
                                          .err = r->err,
                                          .follow = r->follow,
                                          .since = r->since,
                                          .until = r->until,
                                          .tail = r->tail };
    struct serving *s = calloc(1, sizeof(*s));

    if (s == NULL)
        return -ENOMEM;
    peer_stream_accept(&s->stream, &ops, call->stream);
    s->logs = runtime_logs_open(call->server->runtime, r->task_id.text, &options, on_record,
                                on_logs_end, s);
    return 0;
}
