/* chaos/sim/cluster/listener.c - Passes connections to node/link/enroll_serve.c, as node/link/serve.c does. */
#include "chaos/sim/cluster/listener.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "chaos/sim/cluster/uv.h"
#include "node/link/links.h"

/* --- What node/link/enroll_serve.c calls */

static void on_answers(uv_timer_t *timer)
{
    enrollments_pump(CONTAINER_OF(timer, struct links, timer));
}

void links_wake(struct links *l)
{
    CHECK(uv_timer_start(&l->timer, on_answers, 0, 0) == 0);
}

void links_leave_handshakes(struct links *l, struct conn *c)
{
    (void)l; /* here that list has all connections */
    (void)c;
}

void links_refused(struct links *l, const char *address, int reason, const char *what)
{
    (void)l; /* the trace has what the joiner is told */
    (void)address;
    (void)reason;
    (void)what;
}

/* --- Events of connections */

static int on_hello(void *ctx, struct conn *c, const struct link_hello *hello)
{
    CHECK(hello->purpose == LINK_PURPOSE_JOIN);
    return enrollment_begin(ctx, c, hello);
}

static void on_open(void *ctx, struct conn *c)
{
    (void)ctx;
    conn_set_deadline(c, mono_after(uv_hrtime(), HANDSHAKE_NS));
}

static int on_frame(void *ctx, struct conn *c, const struct frame *f)
{
    return c->owner == NULL ? ERR_MALFORMED : enrollment_frame(ctx, c, f);
}

static size_t next_frame(void *ctx, struct conn *c, uint8_t *out)
{
    return enrollment_next(ctx, c, out);
}

static int on_tick(void *ctx, struct conn *c, mono_ns now)
{
    (void)ctx;
    (void)c;
    (void)now;
    return 0;
}

static void on_down(void *ctx, struct conn *c, int reason)
{
    (void)reason;
    enrollment_gone(ctx, c);
}

static void on_released(void *ctx, struct conn *c)
{
    list_remove(&c->link);
    enrollment_gone(ctx, c);
}

static const struct conn_events conn_events = {
    .on_hello = on_hello,
    .on_open = on_open,
    .on_frame = on_frame,
    .next_frame = next_frame,
    .on_tick = on_tick,
    .on_down = on_down,
    .on_released = on_released,
};

/* --- Life */

struct links *listener_open(uv_loop_t *loop, const struct links_events *events)
{
    struct links *l = calloc(1, sizeof(*l));

    CHECK(l != NULL);
    l->loop = loop;
    l->events = *events;
    l->shared = (struct conn_shared){ .loop = loop,
                                      .events = &conn_events,
                                      .ctx = l,
                                      .identity = &l->identity,
                                      .scratch = malloc(sizeof(*l->shared.scratch)),
                                      .rekey_len = REKEY_LEN,
                                      .rekey_count = &l->counters.rekeys };
    CHECK(l->shared.scratch != NULL && uv_timer_init(loop, &l->timer) == 0);
    list_init(&l->handshakes);
    list_init(&l->enrollments);
    return l;
}

void listener_accept(struct links *l, const struct identity *identity, uv_stream_t *stream)
{
    struct conn *c;

    l->identity = *identity;
    CHECK(conn_accept(&l->shared, stream, &c) == 0);
    list_push_back(&l->handshakes, &c->link);
}

static void on_closed(uv_handle_t *timer)
{
    *(bool *)timer->data = true;
}

void listener_close(struct links *l)
{
    bool closed = false;

    LIST_EACH (link, &l->handshakes)
        conn_close(CONTAINER_OF(link, struct conn, link));
    l->timer.data = &closed;
    uv_close((uv_handle_t *)&l->timer, on_closed);
    CHECK(loop_run_dead(CONTAINER_OF(l->loop, struct sim_loop, uv), &closed));
    CHECK(l->shared.conn_count == 0);
    free(l->shared.scratch);
    free(l);
}
