/* node/transport/link/tunnel.c - Carries a connection between two nodes in streams through a third one. */
#include "node/transport/link/tunnel.h"

#include <errno.h>
#include <stdlib.h>

#include "base/err.h"
#include "node/transport/link/links.h"
#include "node/transport/link/relay_head.h"

/* Lives until its stream is closed and nothing uses what has arrived. */
struct tunnel {
    struct links *links;
    struct list all, due;       /* in those of `links` */
    struct link_stream *stream; /* NULL: closed */
    struct buf in;              /* arrived and not passed on; the stream's window bounds it */
    int end;                    /* < 0: nothing more arrives; for that reason */
    bool is_finished;           /* nothing more is written */
    struct conn *conn;          /* at most one of these two */
    struct tunnel *partner;
};

static void mark_due(struct tunnel *t)
{
    if (t == NULL)
        return;
    if (!list_is_linked(&t->due))
        list_push_back(&t->links->tunnels_due, &t->due);
    links_wake(t->links);
}

static void tunnel_free(struct tunnel *t)
{
    if (t->partner != NULL) {
        t->partner->partner = NULL;
        mark_due(t->partner);
    }
    list_remove(&t->all);
    list_remove(&t->due);
    t->links->tunnel_count--;
    buf_deinit(&t->in);
    free(t);
}

/* --- Its stream --- */

static void on_data(void *ctx, UNUSED struct link_stream *s, struct slice data)
{
    struct tunnel *t = ctx;

    if (t->end == 0 && buf_append(&t->in, data.ptr, data.len) < 0)
        t->end = -ENOMEM;
    mark_due(t);
}

static void on_writable(void *ctx, UNUSED struct link_stream *s)
{
    struct tunnel *t = ctx;

    mark_due(t->partner != NULL ? t->partner : t);
}

static void on_finish(void *ctx, UNUSED struct link_stream *s, UNUSED int status)
{
    struct tunnel *t = ctx;

    t->end = -ECONNRESET; /* a connection that ends in order has said so itself */
    mark_due(t);
}

static void on_closed(void *ctx, UNUSED struct link_stream *s, UNUSED int reason)
{
    struct tunnel *t = ctx;

    t->stream = NULL;
    if (t->end == 0)
        t->end = -EHOSTUNREACH;
    mark_due(t);
    mark_due(t->partner); /* it may wait for room here */
}

static const struct link_stream_callbacks callbacks = {
    .on_data = on_data, .on_writable = on_writable, .on_finish = on_finish, .on_closed = on_closed
};

/* One that gets no user is freed by the pump. */
static int tunnel_new(struct links *l, struct tunnel **out)
{
    struct tunnel *t;

    if (l->tunnel_count >= TUNNELS_MAX)
        return ERR_FULL;
    t = calloc(1, sizeof(*t));
    if (t == NULL)
        return -ENOMEM;
    t->links = l;
    buf_init(&t->in, LINK_STREAM_WINDOW);
    list_init(&t->all);
    list_init(&t->due);
    list_push_back(&l->tunnels, &t->all);
    l->tunnel_count++;
    mark_due(t);
    *out = t;
    return 0;
}

static int open_stream(struct peer *next, enum relay_hop hop, const struct id *node,
                       struct tunnel **out)
{
    uint8_t head[RELAY_HEAD_LEN_MAX];
    size_t len = relay_head_write(&(struct relay_head){ .hop = hop, .node = *node }, head);
    int rc = tunnel_new(next->links, out);

    return rc < 0 ? rc
                  : link_mux_open(&next->mux, LINK_RELAY, slice_of(head, len), &callbacks, *out,
                                  &(*out)->stream);
}

static void accept_stream(struct tunnel *t, struct link_stream *stream)
{
    t->stream = stream;
    link_stream_accept(stream, &callbacks, t);
}

/* --- Opening --- */

int tunnel_dial(struct peer *relay, const struct id *to, struct conn **out)
{
    struct tunnel *t = NULL;
    int rc = open_stream(relay, RELAY_TO, to, &t);

    if (rc == 0)
        rc = conn_through(&relay->links->shared, t, &relay->about.node, /*is_dialler=*/true, out);
    if (rc == 0)
        t->conn = *out;
    return rc;
}

int tunnel_accept(struct peer *relay, struct link_stream *stream)
{
    struct links *l = relay->links;
    struct tunnel *t = NULL;
    int rc = tunnel_new(l, &t);

    if (rc == 0)
        rc = conn_through(&l->shared, t, &relay->about.node, /*is_dialler=*/false, &t->conn);
    if (rc < 0)
        return rc;
    accept_stream(t, stream);
    links_add_handshake(l, t->conn);
    return 0;
}

int tunnel_forward(const struct peer *from, struct link_stream *stream, struct peer *to)
{
    struct tunnel *near = NULL, *far = NULL;
    int rc = tunnel_new(to->links, &near);

    if (rc == 0)
        rc = open_stream(to, RELAY_FROM, &from->about.node, &far);
    if (rc < 0)
        return rc;
    near->partner = far;
    far->partner = near;
    accept_stream(near, stream);
    return 0;
}

/* --- Moving bytes --- */

int tunnel_write(struct tunnel *t, struct slice bytes)
{
    return t->stream == NULL || t->is_finished ? -EPIPE : link_stream_write(t->stream, bytes);
}

void tunnel_release(struct tunnel *t)
{
    t->conn = NULL;
    mark_due(t);
}

static void consume(struct tunnel *t, size_t len)
{
    buf_consume(&t->in, len);
    if (t->in.len == 0)
        buf_deinit(&t->in);
    if (t->stream != NULL)
        link_stream_consume(t->stream, len);
}

static void finish(struct tunnel *t)
{
    if (t->stream != NULL && !t->is_finished)
        link_stream_finish(t->stream, 0);
    t->is_finished = true;
}

static void pump_to_conn(struct tunnel *t)
{
    while (t->conn != NULL && t->in.len > 0) {
        size_t len = MIN(t->in.len, (size_t)WRITE_LEN);

        conn_on_bytes(t->conn, t->in.ptr, len);
        consume(t, len);
    }
    if (t->conn != NULL && t->end < 0)
        conn_fail(t->conn, t->end);
    else if (t->conn != NULL)
        conn_on_room(t->conn);
}

static void pump_to_partner(struct tunnel *t)
{
    while (t->in.len > 0) {
        size_t len = MIN(t->in.len, (size_t)WRITE_LEN);
        int rc = tunnel_write(t->partner, slice_of(t->in.ptr, len));

        if (rc == ERR_FULL)
            return;
        if (rc < 0)
            finish(t->partner); /* the rest is dropped, and the connection ends */
        else
            t->links->counters.forwarded_bytes += len;
        consume(t, len);
    }
    if (t->end < 0)
        finish(t->partner);
}

static void pump_one(struct tunnel *t)
{
    if (t->partner != NULL)
        pump_to_partner(t);
    else
        pump_to_conn(t);
    if (t->conn == NULL && t->partner == NULL) {
        finish(t);
        if (t->in.len > 0)
            consume(t, t->in.len);
    }
    if (t->stream == NULL && t->conn == NULL && t->in.len == 0)
        tunnel_free(t);
}

void tunnels_pump(struct links *l)
{
    struct list due;

    list_init(&due);
    list_splice_back(&due, &l->tunnels_due);
    for (struct list *it = list_pop_front(&due); it != NULL; it = list_pop_front(&due))
        pump_one(CONTAINER_OF(it, struct tunnel, due));
}

void tunnels_free(struct links *l)
{
    LIST_EACH_SAFE (it, &l->tunnels) {
        struct tunnel *t = CONTAINER_OF(it, struct tunnel, all);

        buf_deinit(&t->in);
        free(t);
    }
}
