/* chaos/scenario/sites/topology.c - Who has which address. */
#include "chaos/scenario/sites/topology.h"

#include <string.h>

/* Offsets in the internet's subnet. Nodes and clients come first, from 1. */
enum { NEXT_HOPS = 40, RANGES = 64, RANGE_BITS = 4, RANGE_SIZE = 1 << RANGE_BITS };
enum { RENUMBERED = 200 }; /* in a site's subnet too */

const char *const lan_nat_words[NAT_COUNT] = { "none", "one-to-one", "masquerade", "random" };
const char *const lan_protocol_words[BLOCK_COUNT] = { "tcp", "udp", "icmp" };

void topology_init(struct topology *t)
{
    *t = (struct topology){ .internet = { .name = "internet" } };
    t->internet.subnet = (struct ip_prefix){ ip4_of_u32(0x0a630000), 24 }; /* 10.99.0.0 */
}

static const struct lan *lan_of(const struct lan *lans, size_t count, size_t node)
{
    for (size_t i = 0; i < count; i++)
        if (lans[i].nodes >> node & 1)
            return &lans[i];
    return NULL;
}

const struct lan *topology_site_of(const struct topology *t, size_t node)
{
    return lan_of(t->sites, t->site_count, node);
}

const struct lan *topology_network_of(const struct topology *t, size_t node)
{
    return lan_of(t->networks, t->network_count, node);
}

const struct lan *topology_site_named(const struct topology *t, const char *name)
{
    for (size_t i = 0; i < t->site_count; i++)
        if (strcmp(t->sites[i].name, name) == 0)
            return &t->sites[i];
    return NULL;
}

bool lan_is_hidden(const struct lan *site)
{
    return site != NULL && (site->nat == NAT_MASQUERADE || site->nat == NAT_RANDOM);
}

struct ip_addr lan_address(const struct lan *l, size_t node)
{
    return ip_prefix_at(&l->subnet, node + 2);
}

struct ip_addr lan_router(const struct lan *l)
{
    return ip_prefix_at(&l->subnet, 1);
}

struct ip_addr topology_address(const struct topology *t, size_t node)
{
    const struct lan *site = topology_site_of(t, node);

    if (site == NULL || site->nat == NAT_ONE_TO_ONE)
        return ip_prefix_at(&t->internet.subnet, node + 1);
    return lan_address(site, node);
}

struct ip_prefix topology_interface(const struct topology *t, size_t node, bool is_renumbered)
{
    const struct lan *site = topology_site_of(t, node), *l = site == NULL ? &t->internet : site;
    struct ip_addr own = site == NULL ? topology_address(t, node) : lan_address(site, node);

    return (struct ip_prefix){ is_renumbered ? ip_prefix_at(&l->subnet, RENUMBERED + node + 1)
                                             : own,
                               l->subnet.bits };
}

struct ip_addr topology_advertised(const struct topology *t, size_t node)
{
    const struct lan *site = topology_site_of(t, node), *network = topology_network_of(t, node);

    if (network != NULL && network->is_advertised)
        return lan_address(network, node);
    return site != NULL && site->is_advertised ? lan_address(site, node)
                                               : topology_address(t, node);
}

struct ip_addr topology_address_for(const struct topology *t, size_t node, size_t caller)
{
    const struct lan *site = topology_site_of(t, node), *network = topology_network_of(t, node);

    if (network != NULL && network->is_advertised && network->nodes >> caller & 1)
        return lan_address(network, node);
    return site != NULL && site->nodes >> caller & 1 ? lan_address(site, node)
                                                     : topology_address(t, node);
}

struct ip_addr gateway_next_hop(const struct topology *t, const struct lan *site)
{
    return ip_prefix_at(&t->internet.subnet, NEXT_HOPS + (uint64_t)(site - t->sites));
}

struct ip_addr gateway_address(const struct topology *t, const struct lan *site, unsigned moves)
{
    return ip_prefix_at(&t->internet.subnet,
                        RANGES + (uint64_t)(site - t->sites) * RANGE_SIZE + moves % RANGE_SIZE);
}

struct ip_prefix gateway_range(const struct topology *t, const struct lan *site)
{
    struct ip_addr first = gateway_address(t, site, 0);

    return (struct ip_prefix){ first, (uint8_t)(first.len * 8 - RANGE_BITS) };
}
