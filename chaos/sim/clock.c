/* chaos/sim/clock.c - A binary heap of events in an array: none is ever cancelled, so they can move. */
#include "chaos/sim/clock.h"

#include <stdlib.h>

#include "base/attr.h"
#include "base/check.h"
#include "base/collections/array.h"

struct sim_event {
    mono_ns at;
    uint64_t sequence;
    sim_action *action;
    void *ctx;
    uint64_t arg;
};

void sim_clock_init(struct sim_clock *c)
{
    *c = (struct sim_clock){ 0 };
}

void sim_clock_deinit(struct sim_clock *c)
{
    free(c->events);
    c->events = NULL;
    c->count = c->cap = 0;
}

static bool is_before(const struct sim_event *a, const struct sim_event *b)
{
    return a->at != b->at ? a->at < b->at : a->sequence < b->sequence;
}

/* Puts `e` into the hole at `i`, or above it. */
static void rise(struct sim_clock *c, size_t i, struct sim_event e)
{
    for (; i > 0 && is_before(&e, &c->events[(i - 1) / 2]); i = (i - 1) / 2)
        c->events[i] = c->events[(i - 1) / 2];
    c->events[i] = e;
}

static struct sim_event take_first(struct sim_clock *c)
{
    struct sim_event first = c->events[0];
    size_t hole = 0, last = --c->count;

    for (size_t child = 1; child < last; child = 2 * hole + 1) {
        child += child + 1 < last && is_before(&c->events[child + 1], &c->events[child]);
        c->events[hole] = c->events[child];
        hole = child;
    }
    rise(c, hole, c->events[last]);
    return first;
}

void sim_clock_at(struct sim_clock *c, mono_ns at, sim_action *action, void *ctx, uint64_t arg)
{
    struct sim_event e = { MAX(at, c->now), c->ran + c->count, action, ctx, arg };

    CHECK(ARRAY_RESERVE(c->events, c->cap, c->count + 1) == 0);
    rise(c, c->count++, e);
}

void sim_clock_after(struct sim_clock *c, mono_ns delay, sim_action *action, void *ctx,
                     uint64_t arg)
{
    sim_clock_at(c, mono_after(c->now, delay), action, ctx, arg);
}

bool sim_clock_step(struct sim_clock *c, mono_ns until)
{
    struct sim_event e;

    if (c->count == 0 || c->events[0].at > until) {
        c->now = MAX(c->now, until);
        return false;
    }
    e = take_first(c);
    c->now = e.at;
    c->ran++;
    e.action(e.ctx, e.arg);
    return true;
}
