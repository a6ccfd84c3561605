/* node/manager/allocator/host_networks.h - Collects the IPv4 addresses and routes that the nodes'
 * hosts have for themselves, and finds where networks of the cluster overlap them. Pure. */
#ifndef NODE_MANAGER_ALLOCATOR_HOST_NETWORKS_H
#define NODE_MANAGER_ALLOCATOR_HOST_NETWORKS_H

#include "node/shared/store/store.h"
#include "overlaynet/address/ip.h"

#define HOST_OVERLAP_REMEDY                                                                        \
    "`shoal network create --ingress ingress` replaces it, and updates the services that publish " \
    "ports"

enum host_overlap_kind {
    HOST_OVERLAP_NONE,
    HOST_OVERLAP_WIDE_ROUTE, /* the subnet is a part of it, perhaps an unused one */
    HOST_OVERLAP_ROUTE,
    HOST_OVERLAP_ADDRESS,
};

struct host_overlap {
    enum host_overlap_kind kind;
    const char *subnet, *hosts; /* borrowed from the network and from the node */
};

/* The worst one. */
struct host_overlap host_overlap_find(const struct node *node, const struct network *network);

/* Lists the networks that the nodes' hosts use. A single address is widened to the prefix length
 * `address_bits`: with 16, the address 10.0.1.5 becomes 10.0.0.0/16. The caller frees *out. May
 * return -ENOMEM. */
NODISCARD int host_networks_list(const struct store *s, uint8_t address_bits,
                                 struct ip_prefix **out, size_t *out_count);

#endif /* NODE_MANAGER_ALLOCATOR_HOST_NETWORKS_H */
