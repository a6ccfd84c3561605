/* chaos/scenario/sites/topology.h - Describes the network of a lab: where its nodes stand, and what
 * lies between them.
 *
 *     h1   h2   clients                    h4   h5
 *      |    |      |                        |    |
 *     === internet ====== gateway ====== site ======
 *      |    |
 *     === network ===      a second interface
 *
 * Nodes that are in no site are on the internet. Nodes count from 0; the clients' machine has the
 * number after the last node. Every address follows from these numbers. */
#ifndef CHAOS_SCENARIO_SITES_TOPOLOGY_H
#define CHAOS_SCENARIO_SITES_TOPOLOGY_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/units.h"
#include "overlaynet/address/ip.h"

enum { TOPOLOGY_LANS_MAX = 8, LAN_BLOCKS_MAX = 8, LAN_NAME_MAX = 32 };

enum lan_nat { NAT_NONE, NAT_ONE_TO_ONE, NAT_MASQUERADE, NAT_RANDOM, NAT_COUNT };
enum lan_protocol { BLOCK_TCP, BLOCK_UDP, BLOCK_ICMP, BLOCK_COUNT };
extern const char *const lan_nat_words[NAT_COUNT], *const lan_protocol_words[BLOCK_COUNT];

struct lan_block {
    enum lan_protocol protocol;
    uint16_t port; /* 0 = all */
};

/* The internet, a site or a network. Numbers that are 0 were not given. */
struct lan {
    char name[LAN_NAME_MAX];
    struct ip_prefix subnet; /* has at least 256 addresses */
    uint64_t nodes;          /* bit per node; 0 for the internet */
    uint64_t mtu;            /* of the nodes' interfaces */
    bool is_advertised;      /* its nodes advertise their addresses in it */
    struct lan_block blocks[LAN_BLOCKS_MAX];
    size_t block_count;

    enum lan_nat nat; /* these are of a site's gateway */
    uint64_t path_mtu;
    mono_ns delay, mapping;
};

struct topology {
    bool is_given; /* false: all nodes are on the default internet */
    struct lan internet, sites[TOPOLOGY_LANS_MAX], networks[TOPOLOGY_LANS_MAX];
    size_t site_count, network_count;
};

void topology_init(struct topology *t);

/* All return NULL for none, and borrow from `t`. */
const struct lan *topology_site_of(const struct topology *t, size_t node);
const struct lan *topology_network_of(const struct topology *t, size_t node);
const struct lan *topology_site_named(const struct topology *t, const char *name);

/* Whether its nodes share the gateway's address, so that nothing outside can call them. Accepts NULL. */
bool lan_is_hidden(const struct lan *site);

/* Of a node in a site or a network, and of the router there. */
struct ip_addr lan_address(const struct lan *l, size_t node);
struct ip_addr lan_router(const struct lan *l);

/* Where the internet sends packets for a node, or for the clients' machine: the address inside its
 * site unless it has a public one. Gateways let clients through to that. */
struct ip_addr topology_address(const struct topology *t, size_t node);
struct ip_addr topology_advertised(const struct topology *t, size_t node);
struct ip_addr topology_address_for(const struct topology *t, size_t node, size_t caller);

/* The address on a node's first interface, with the length of its subnet. */
struct ip_prefix topology_interface(const struct topology *t, size_t node, bool is_renumbered);

/* A gateway on the internet: routes lead to an address that stays; its site appears under another,
 * the next of a range after each move. */
struct ip_addr gateway_next_hop(const struct topology *t, const struct lan *site);
struct ip_addr gateway_address(const struct topology *t, const struct lan *site, unsigned moves);
struct ip_prefix gateway_range(const struct topology *t, const struct lan *site);

/* --- describe.c: for people. Both append with buf_put(). */

/* One line for the internet, each site and each network; nothing unless t->is_given. */
void topology_describe(const struct topology *t, size_t nodes, const char *indent, struct buf *out);

/* What stands between the nodes, as "; a; b"; nothing if all can call each other. */
void topology_obstacles(const struct topology *t, struct buf *out);

#endif /* CHAOS_SCENARIO_SITES_TOPOLOGY_H */
