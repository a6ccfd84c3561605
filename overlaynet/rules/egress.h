/* overlaynet/rules/egress.h - Builds the host's nf_tables rules for connections between containers
 * and addresses outside the cluster. Pure.
 *
 *     sandbox -> egress0 -> shoal0 (bridge of the host) -> outside    masqueraded as the host
 *     client -> host:8080 -> shoal0 -> sandbox                       DNAT; source unchanged
 *
 * The host forwards to sandboxes only replies and connections to published ports, even if the sender has a
 * route to their addresses. That holds for the bridge, and for the interfaces on ingress and local networks.
 *
 * The host forwards packets for its containers only. If forwarding was off before, packets between
 * two other interfaces are dropped: the host does not become a router between its networks. They
 * are counted for ten minutes, in sets whose key is the indices of both interfaces. */
#ifndef OVERLAYNET_RULES_EGRESS_H
#define OVERLAYNET_RULES_EGRESS_H

#include <stddef.h>

#include "base/attr.h"
#include "base/buf.h"
#include "overlaynet/overlay.h"
#include "overlaynet/rules/interfaces.h"
#include "overlaynet/rules/nft_batch.h"

#define EGRESS_TABLE    "shoal_egress"
#define EGRESS_DROPPED4 "dropped4"
#define EGRESS_DROPPED6 "dropped6"

/* An interface of others that is an exception. */
struct egress_interface {
    char name[OVERLAY_IFNAME_MAX];
    /* Frames between its own ports are no routed packets, but br_netfilter shows them to the rules. */
    bool is_bridge;
    bool forwards4, forwards6; /* without Shoal too */
};

#define EGRESS_EARLY_MAX 16

struct egress_rules {
    struct ip_prefix subnet4, subnet6; /* of the sandboxes */
    bool drops_others4, drops_others6; /* packets that are not of containers */
    const struct egress_interface *others;
    size_t other_count;
    /* The interfaces whose IPv4 replies get their published address before routing. The kernel must accept
     * the host's addresses as sources there. IPv6 has no such check, so its replies always do. */
    char early4[EGRESS_EARLY_MAX][OVERLAY_IFNAME_MAX];
    size_t early4_count;
    bool is_for_old_nft; /* before 1.0.6; then egress_declare_maps() comes first */
};

/* Writes the table of egress.nft as text for nft. The maps of published ports are kept if they exist.
 *   ERR_TOO_LARGE, -ENOMEM */
NODISCARD int egress_write_table(const struct egress_rules *r, struct buf *out);

/* The maps whose declaration nft 0.9.8 refuses: their keys have more parts than their values. */
void egress_declare_maps(struct nft_batch *b);

/* One published port of the host: an element of each of the maps, which were flushed before. */
void egress_flush_ports(struct nft_batch *b);
void egress_add_port(struct nft_batch *b, const struct overlay_publish *port,
                     const struct ip_addr *addr);

#endif /* OVERLAYNET_RULES_EGRESS_H */
