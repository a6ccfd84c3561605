/* Computes the patience that patience.h describes. It is a leaky bucket: each refutation adds
 * time, which drains as the clock runs. */
#include "gossip/patience.h"

#define COST_PER_MEMBER (10 * NS_PER_MS) /* a refutation is work for all of them */
#define COST_MAX        (2 * NS_PER_S)
#define BURST_FREE      (6 * NS_PER_S)
#define PATIENCE_MAX    (8 * NS_PER_S) /* a failure takes about twice as long to detect */

void patience_on_refutation(struct gossip *g)
{
    mono_ns cost = MIN(group_size(g) * COST_PER_MEMBER, COST_MAX);

    g->calm_at = MIN(mono_after(MAX(g->calm_at, g->now), cost),
                     mono_after(g->now, BURST_FREE + PATIENCE_MAX));
}

mono_ns patience_get(const struct gossip *g)
{
    mono_ns free_until = mono_after(g->now, BURST_FREE);

    return g->calm_at > free_until ? g->calm_at - free_until : 0;
}
