/* node/worker/peer/stream.c - Implements one end of a request between nodes, with a queue each way. */
#include "node/worker/peer/stream.h"

#include "base/err.h"

#define SEND_HIGH (128 * KIB)

static struct peer_stream *enter(struct peer_stream *s)
{
    s->depth++;
    return s;
}

static bool leave(struct peer_stream *s)
{
    if (--s->depth > 0 || s->is_over || s->link != NULL || !s->in.is_over)
        return !s->out.is_finished;
    s->is_over = true;
    s->ops->on_end(s, s->outcome);
    return false;
}

static void close_link(struct peer_stream *s, int reason)
{
    s->link = NULL;
    if (s->outcome == 0)
        s->outcome = reason;
    pump_abort(&s->out, ERR_CLOSED);
}

void peer_stream_abort(struct peer_stream *s, int err)
{
    if (enter(s)->link != NULL)
        link_stream_reset(s->link, err);
    close_link(s, err);
    pump_abort(&s->in, err);
    (void)leave(s);
}

/* --- From the peer */

static int take(struct pump *p, struct slice bytes)
{
    struct peer_stream *s = CONTAINER_OF(p, struct peer_stream, in);
    const struct slice piece = slice_of(bytes.ptr, MIN(bytes.len, (size_t)LINK_STREAM_WINDOW));
    int n = s->ops->take == NULL ? (int)piece.len : s->ops->take(s, piece);

    if (n > 0 && s->link != NULL)
        link_stream_consume(s->link, (size_t)n);
    return n;
}

static void on_taken(struct pump *p, int outcome)
{
    struct peer_stream *s = CONTAINER_OF(p, struct peer_stream, in);

    if (outcome < 0)
        peer_stream_abort(s, outcome);
    else if (s->ops->on_finish != NULL)
        s->ops->on_finish(s);
}

static void on_data(void *ctx, UNUSED struct link_stream *link, struct slice data)
{
    struct peer_stream *s = enter(ctx);

    s->has_received = true;
    (void)pump_put(&s->in, slice_of("", 0), data); /* a failure is the outcome */
    (void)leave(s);
}

static void on_finish(void *ctx, UNUSED struct link_stream *link, int status)
{
    struct peer_stream *s = enter(ctx);

    pump_finish(&s->in, MIN(status, 0));
    if (s->is_asking && s->ops->on_finish == NULL)
        pump_finish(&s->out, 0);
    (void)leave(s);
}

static void on_closed(void *ctx, UNUSED struct link_stream *link, int reason)
{
    struct peer_stream *s = enter(ctx);

    if (reason == ERR_MALFORMED && s->is_asking && !s->has_received)
        reason = ERR_UNSUPPORTED; /* a node refuses an unknown header with either */
    close_link(s, reason);
    if (reason < 0 && !s->is_asking)
        pump_abort(&s->in, reason);
    else
        pump_finish(&s->in, reason);
    (void)leave(s);
}

void peer_stream_resume(struct peer_stream *s)
{
    pump_run(&enter(s)->in);
    (void)leave(s);
}

/* --- To the peer */

static int write_link(struct pump *p, struct slice bytes)
{
    struct link_stream *link = CONTAINER_OF(p, struct peer_stream, out)->link;
    /* Only a write that finds no room makes on_writable come: so at least one byte is tried. */
    size_t len = MIN(bytes.len, MAX(link_stream_room(link), (size_t)1));
    int rc = link_stream_write(link, slice_of(bytes.ptr, len));

    return rc < 0 ? rc : (int)len;
}

static void hold_sender(struct pump *p, bool is_held)
{
    struct peer_stream *s = CONTAINER_OF(p, struct peer_stream, out);

    if (s->ops->hold != NULL)
        s->ops->hold(s, is_held);
}

static void on_sent(struct pump *p, int outcome)
{
    struct peer_stream *s = CONTAINER_OF(p, struct peer_stream, out);

    if (s->link != NULL && p->is_aborted)
        peer_stream_abort(s, outcome);
    else if (s->link != NULL)
        link_stream_finish(s->link, outcome);
}

static void on_writable(void *ctx, UNUSED struct link_stream *link)
{
    pump_run(&enter(ctx)->out);
    (void)leave(ctx);
}

bool peer_stream_send(struct peer_stream *s, struct slice head, struct slice bytes)
{
    (void)pump_put(&enter(s)->out, head, bytes); /* leave() sees a failure */
    return leave(s);
}

void peer_stream_finish(struct peer_stream *s, int status)
{
    pump_finish(&enter(s)->out, status);
    (void)leave(s);
}

/* --- The start */

static const struct link_stream_callbacks callbacks = {
    .on_data = on_data, .on_writable = on_writable, .on_finish = on_finish, .on_closed = on_closed
};

static void init(struct peer_stream *s, const struct peer_stream_ops *ops)
{
    static const struct pump_ops in = { .write = take, .end = on_taken };
    static const struct pump_ops out = { .write = write_link, .hold = hold_sender, .end = on_sent };

    *s = (struct peer_stream){ .ops = ops };
    pump_init(&s->in, &in, LINK_STREAM_WINDOW_MAX, LINK_STREAM_WINDOW_MAX);
    pump_init(&s->out, &out, SEND_HIGH, MAX(ops->backlog_max, (size_t)PEER_BACKLOG_MAX));
}

int peer_stream_open(struct peer_stream *s, const struct peer_stream_ops *ops, struct links *links,
                     const struct id *node, enum link_channel channel, struct slice header)
{
    int rc;

    init(s, ops);
    s->is_asking = true;
    rc = link_stream_open(links, node, channel, header, &callbacks, s, &s->link);
    if (rc == 0)
        link_stream_let_grow(s->link);
    return rc;
}

void peer_stream_accept(struct peer_stream *s, const struct peer_stream_ops *ops,
                        struct link_stream *link)
{
    init(s, ops);
    s->link = link;
    link_stream_accept(link, &callbacks, s);
    link_stream_let_grow(link);
}
