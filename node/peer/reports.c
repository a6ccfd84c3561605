#include "node/peer/reports.h"

#include <stdlib.h>
#include <uv.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/sys/clock.h"

/* --- Serving */

static void ignore_data(void *ctx, struct link_stream *s, struct slice data)
{
    (void)ctx;
    (void)s;
    (void)data;
}

static void ignore_end(void *ctx, struct link_stream *s, int status)
{
    (void)ctx;
    (void)s;
    (void)status;
}

int reports_serve(const struct report_source *source, struct link_stream *stream)
{
    static const struct link_stream_callbacks callbacks = { .on_data = ignore_data,
                                                            .on_finish = ignore_end,
                                                            .on_closed = ignore_end };
    struct node_report report = { 0 };
    struct buf bytes;
    int rc = source->fill(source->ctx, &report);

    buf_init(&bytes, REPORT_LEN_MAX);
    if (rc == 0)
        rc = fields_encode(&node_report_type, &report, &bytes, NULL);
    if (rc == 0) {
        link_stream_accept(stream, &callbacks, NULL);
        link_stream_finish(stream, link_stream_write(stream, buf_slice(&bytes)));
    }
    buf_deinit(&bytes);
    fields_deinit(&node_report_type, &report);
    return rc;
}

/* --- Asking */

struct question {
    struct collection *collection;
    struct node_probe *probe;
    struct link_stream *stream; /* NULL: not open */
    struct buf answer;
};

struct collection {
    uv_timer_t deadline;
    void (*done)(void *owner);
    void *owner;
    size_t count, open;
    struct question questions[];
};

static void on_collected(uv_handle_t *handle)
{
    struct collection *c = handle->data;

    c->done(c->owner);
    free(c);
}

static void finish_if_complete(struct collection *c)
{
    if (c->open == 0)
        uv_close((uv_handle_t *)&c->deadline, on_collected);
}

static void on_closed(void *ctx, struct link_stream *s, int reason)
{
    struct question *q = ctx;

    (void)s;
    if (reason == ERR_MALFORMED)
        q->probe->result = PROBE_UNSUPPORTED;
    q->stream = NULL;
    buf_deinit(&q->answer);
    q->collection->open--;
    finish_if_complete(q->collection);
}

static void give_up(struct question *q, int reason)
{
    link_stream_reset(q->stream, reason);
    on_closed(q, NULL, reason);
}

static void on_data(void *ctx, struct link_stream *s, struct slice data)
{
    struct question *q = ctx;
    int rc = buf_append_slice(&q->answer, data);

    link_stream_consume(s, data.len);
    if (rc < 0)
        give_up(q, rc);
}

static void on_finish(void *ctx, struct link_stream *s, int status)
{
    struct question *q = ctx;
    struct node_report report;

    (void)s;
    if (status < 0 || fields_decode(&node_report_type, buf_slice(&q->answer), &report, NULL) < 0)
        return;
    q->probe->report = report;
    q->probe->result = PROBE_ANSWERED;
    q->probe->answered_at = clock_wall();
}

static void on_deadline(uv_timer_t *timer)
{
    struct collection *c = timer->data;

    for (size_t i = 0; i < c->count; i++)
        if (c->questions[i].stream != NULL)
            give_up(&c->questions[i], ERR_TIMEOUT);
}

static void ask(struct collection *c, struct links *links, struct node_probe *probe)
{
    static const struct link_stream_callbacks callbacks = { .on_data = on_data,
                                                            .on_finish = on_finish,
                                                            .on_closed = on_closed };
    struct question *q = &c->questions[c->count++];

    *q = (struct question){ .collection = c, .probe = probe };
    buf_init(&q->answer, REPORT_LEN_MAX);
    probe->asked_at = clock_wall();
    if (link_stream_open(links, &probe->node, LINK_LOGS, slice_of_str(""), &callbacks, q,
                         &q->stream) < 0)
        return;
    link_stream_finish(q->stream, 0);
    c->open++;
}

int reports_collect(uv_loop_t *loop, struct links *links, struct survey *survey,
                    void (*done)(void *owner), void *owner)
{
    struct collection *c = calloc(1, sizeof(*c) + survey->probes.count * sizeof(struct question));

    if (c == NULL)
        return -ENOMEM;
    c->done = done;
    c->owner = owner;
    CHECK(uv_timer_init(loop, &c->deadline) == 0);
    CHECK(uv_timer_start(&c->deadline, on_deadline, REPORTS_WAIT_MS, 0) == 0);
    c->deadline.data = c;
    for (size_t i = 0; i < survey->probes.count; i++)
        if (survey->probes.items[i].result == PROBE_NO_ANSWER)
            ask(c, links, &survey->probes.items[i]);
    finish_if_complete(c);
    return 0;
}
