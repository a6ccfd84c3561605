/* chaos/lab/sites/fault_renumber.c - A running node gets another address, as with a new DHCP lease. */
#include "base/err.h"
#include "chaos/lab/guard.h"
#include "chaos/lab/machine.h"
#include "overlaynet/kernel/netlink.h"
#include "overlaynet/kernel/netns.h"

/* The new address comes first and takes the place of the old one, so that the routes stay. */
static int replace_address(struct netlink *nl, struct ip_prefix from, struct ip_prefix to)
{
    uint32_t index = netlink_index(nl, "eth0");
    int rc = netns_sysctl("ipv4/conf/eth0/promote_secondaries", "1");

    if (rc == 0)
        rc = netlink_set_addr(nl, index, &to.addr, to.bits);
    return rc < 0 ? rc : netlink_delete_addr(nl, index, &from.addr, from.bits);
}

/*   -ESRCH: the node has no power; -EADDRNOTAVAIL: it has that address already */
static int renumber(struct guard *g, bool is_renumbered)
{
    const struct topology *t = &g->config->topology;
    struct netlink *nl = NULL;
    int rc = machine_enter_network(g->machine->process_one) < 0 ? -ESRCH : netlink_open(&nl);

    if (rc == 0)
        rc = replace_address(nl, topology_interface(t, g->order->node, !is_renumbered),
                             topology_interface(t, g->order->node, is_renumbered));
    netlink_close(nl);
    return rc;
}

static int begin(struct guard *g)
{
    const struct lan *site = topology_site_of(&g->config->topology, g->order->node);
    int rc;

    if (site != NULL && site->nat == NAT_ONE_TO_ONE)
        return errmsg_set(&g->why, ERR_UNSUPPORTED,
                          "behind nat=one-to-one a node keeps its address");
    rc = renumber(g, true);
    if (rc == -ESRCH)
        return errmsg_set(&g->why, rc, "the node has no power");
    return rc < 0 ? errmsg_system(&g->why, rc, "cannot change the node's address") : 0;
}

/* A node that has lost power meanwhile starts with its first address. */
static int end(struct guard *g)
{
    int rc = renumber(g, false);

    return rc == -ESRCH || rc == -EADDRNOTAVAIL ? 0 : rc;
}

const struct fault_work work_renumber = { .begin = begin, .end = end };
