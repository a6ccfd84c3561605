/* chaos/sim/nat.c - A table of mappings. */
#include "chaos/sim/nat.h"

enum { FIRST_PORT = 32768, PORTS = 28000 };

/* NULL: the table is full. */
static struct sim_mapping *mapping_of(struct sim_nat *n, uint16_t inner, mono_ns now)
{
    struct sim_mapping *unused = NULL;

    for (struct sim_mapping *m = n->mappings; m < n->mappings + SIM_NAT_MAPPINGS; m++) {
        if (now >= m->until)
            unused = m;
        else if (m->inner == inner)
            return m;
    }
    if (unused != NULL)
        *unused = (struct sim_mapping){ .inner = inner,
                                        .outer = (uint16_t)(FIRST_PORT + n->made++ % PORTS) };
    return unused;
}

uint16_t sim_nat_out(struct sim_nat *n, uint16_t inner, unsigned peer, mono_ns now)
{
    struct sim_mapping *m = mapping_of(n, inner, now);

    if (m == NULL)
        return 0;
    m->until = m->open_until[peer] = now + SIM_NAT_TIMEOUT_S * NS_PER_S;
    return m->outer;
}

uint16_t sim_nat_in(const struct sim_nat *n, uint16_t outer, unsigned peer, mono_ns now)
{
    for (const struct sim_mapping *m = n->mappings; m < n->mappings + SIM_NAT_MAPPINGS; m++)
        if (m->outer == outer && now < m->open_until[peer])
            return m->inner;
    return 0;
}
