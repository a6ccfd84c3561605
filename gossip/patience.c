/* Computes the patience that patience.h describes. It is a leaky bucket: each refutation adds
 * time, which drains as the clock runs. */
#include "gossip/patience.h"

#define COST_PER_MEMBER (10 * NS_PER_MS) /* a refutation is work for all of them */
#define COST_MAX        (2 * NS_PER_S)
#define BURST_FREE      (6 * NS_PER_S)
#define PATIENCE_MAX    (8 * NS_PER_S) /* a failure takes about twice as long to detect */
#define STALL_WEIGHT    16 /* a stall counts before it is as long as the host's shortest timeout */
/* A crowd is many members that start together. Fewer than CROWD_MIN cause no overload, and a crowd
 * must also be more than 1/CROWD_SHARE of the group. Members that are still unheard of CROWD_WAIT
 * after this node's start count as lost. */
#define CROWD_MIN   16
#define CROWD_SHARE 4
#define CROWD_WAIT  (120 * NS_PER_S)

static void fill(const struct gossip *g, mono_ns *empty_at, mono_ns cost)
{
    *empty_at = MIN(mono_after(MAX(*empty_at, g->now), cost),
                    mono_after(g->now, BURST_FREE + PATIENCE_MAX));
}

static mono_ns excess(const struct gossip *g, mono_ns empty_at)
{
    mono_ns free_until = mono_after(g->now, BURST_FREE);

    return empty_at > free_until ? empty_at - free_until : 0;
}

void patience_on_refutation(struct gossip *g)
{
    fill(g, &g->calm_at, MIN(group_size(g) * COST_PER_MEMBER, COST_MAX));
}

void patience_on_record(struct gossip *g)
{
    fill(g, &g->settled_at, MIN(group_size(g) * COST_PER_MEMBER, COST_MAX));
}

void patience_on_stall(struct gossip *g, mono_ns length)
{
    fill(g, &g->rested_at, STALL_WEIGHT * length);
}

mono_ns patience_get(const struct gossip *g)
{
    return excess(g, g->calm_at);
}

mono_ns patience_pace(const struct gossip *g, mono_ns interval)
{
    return interval * (1 + excess(g, g->rested_at) / NS_PER_S);
}

bool gossip_is_starved(const struct gossip *g)
{
    return excess(g, g->rested_at) > 0;
}

/* A member that starts in a running group gets all records at once, also those of failed members. So
 * if many are missing, the whole group is starting, and its load will arrive before any other sign. */
static bool awaits_crowd(const struct gossip *g)
{
    size_t unheard = g->members.count - g->record_count;

    return g->started && g->now + g->stalled < mono_after(g->started_at, CROWD_WAIT) &&
           unheard >= CROWD_MIN && unheard > g->members.count / CROWD_SHARE;
}

mono_ns gossip_strain(const struct gossip *g)
{
    if (awaits_crowd(g))
        return PATIENCE_MAX;
    return excess(g, MAX(g->calm_at, MAX(g->settled_at, g->rested_at)));
}
