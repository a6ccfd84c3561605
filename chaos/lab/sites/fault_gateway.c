/* chaos/lab/sites/fault_gateway.c - A gateway is a machine: without power it forgets its mappings. */
#include <signal.h>

#include "chaos/lab/guard.h"
#include "chaos/lab/sites/wiring.h"

/* Every node of the site has an order, so that clients avoid it; the first one's guard acts.
 * NULL: this is another. */
static struct machine *gateway_of(const struct guard *g)
{
    const struct lan *site = topology_site_of(&g->config->topology, g->order->node);

    if (site == NULL || (size_t)__builtin_ctzll(site->nodes) != g->order->node)
        return NULL;
    return &g->machines[gateway_machine(g->config, site)];
}

static int begin(struct guard *g)
{
    struct machine *gateway = gateway_of(g);
    pid_t pid;

    if (gateway == NULL)
        return 0;
    gateway->power_from = g->until;
    gateway->moves += g->order->kind == FAULT_NEW_ADDRESS;
    pid = gateway->process_one;
    if (pid > 0) /* otherwise another fault has turned it off */
        (void)kill(pid, SIGKILL);
    return 0;
}

static int end(struct guard *g)
{
    struct machine *gateway = gateway_of(g);

    if (gateway != NULL)
        gateway->power_from = 0;
    return 0;
}

const struct fault_work work_gateway = { .begin = begin, .end = end };
