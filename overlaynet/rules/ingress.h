/* overlaynet/rules/ingress.h - Builds the nf_tables rules for the published ports of services, on
 * the host and in the sandboxes behind the ports. Pure.
 *
 *     client -> host:8080   DNAT to a random backend; source unchanged
 *            -> gateway interface of the host on the ingress network -> backend's sandbox
 *     the sandbox marks the connection with the gateway whose MAC it came from, and routes what it
 *     answers back through that gateway, where the DNAT is undone
 *
 * So services see the client's address, whichever node it came to. Connections of the host itself
 * and of its sandboxes are masqueraded as the gateway: they have no address that could be routed
 * back. Answers of unconnected UDP sockets get the address that was asked before conntrack sees
 * them, and a sandbox without any other way takes the one through a gateway for UDP.
 *
 * IPv4 leads to IPv4 and IPv6 to IPv6: the network has subnets of both, nothing is translated. A
 * backend that has an address of one family takes connections of that one.
 */
#ifndef OVERLAYNET_RULES_INGRESS_H
#define OVERLAYNET_RULES_INGRESS_H

#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/buf.h"
#include "overlaynet/names/services_table.h"
#include "overlaynet/rules/interfaces.h"
#include "overlaynet/rules/nft_batch.h"

#define INGRESS_TABLE "shoal_ingress"
#define INGRESS_IFNAME_FORMAT \
    INGRESS_IFNAME_PREFIX "%.8s" /* the host's interface; the argument is the network's id */

/* A node's interface on an ingress network. */
struct ingress_gateway {
    struct ip_addr ip4, ip6; /* ip6 may be none */
};

/* Mark of the connections that came through a gateway, of both families, and number of the routing
 * table that leads back: a function of its address, so that what an earlier run left is right or
 * unused. */
uint32_t ingress_mark(const struct ip_addr *gateway4);

enum ingress_form {
    INGRESS_MAPS,  /* one lookup, however many ports there are */
    INGRESS_RULES, /* a rule for each port, for nft before 1.0.6 */
};

/* Appends the host's rules: a table that replaces the one before. `networks` are those with
 * published ports. ERR_TOO_LARGE, -ENOMEM */
NODISCARD int ingress_write_host(const struct services_table *table, const struct id *node_id,
                                 const struct id *networks, size_t count, enum ingress_form form,
                                 struct buf *out);

/* Appends the rules among those that keep connections from ports that are not on all addresses and
 * interfaces. When they change, new contents do not suffice.  ERR_TOO_LARGE, -ENOMEM */
enum ingress_side { INGRESS_FROM_OUTSIDE, INGRESS_FROM_HERE };
NODISCARD int ingress_write_guards(const struct services_table *table, const struct id *networks,
                                   size_t count, enum ingress_side side, struct buf *out);

/* Writes new contents for the maps of that table, which has the form INGRESS_MAPS. */
void ingress_write_contents(const struct services_table *table, const struct id *node_id,
                            const struct id *networks, size_t count, struct nft_batch *b);

/* An IPv6 backend of a published port. The host's interface has no link-local address (no rule would let
 * it pass), so the kernel has none to ask for neighbours from on behalf of a client: it is told
 * them. */
struct ingress_neighbour {
    struct id network_id;
    struct ip_addr addr;
    uint8_t mac[OVERLAY_MAC_LEN];
};

int ingress_neighbour_cmp(const void *one, const void *other); /* of two struct ingress_neighbour */

/* In ascending order. The caller owns *out: free().  -ENOMEM */
NODISCARD int ingress_neighbours(const struct services_table *table, const struct id *networks,
                                 size_t count, struct ingress_neighbour **out, size_t *out_count);

/* A backend that a published UDP port leads to, or one that a published TCP port must not lead to. */
struct ingress_target {
    uint16_t port; /* of the host */
    struct ip_addr addr;
    bool is_barred_tcp;
};

int ingress_target_cmp(const void *one, const void *other); /* of two struct ingress_target */

/* In ascending order. The caller owns *out: free().  -ENOMEM */
NODISCARD int ingress_targets(const struct services_table *table, const struct id *networks,
                              size_t count, struct ingress_target **out, size_t *out_count);

/* A sandbox's interface on an ingress network. */
struct ingress_interface {
    struct id network_id;
    char ifname[OVERLAY_IFNAME_MAX];
};

/* Appends rules of a sandbox's table: they route replies back through the gateway that a connection
 * came from, and refuse connections from all others. An ingress network has the tasks of all services
 * that publish a port, and these must not reach each other's other ports. Nothing without interfaces. */
NODISCARD int ingress_write_sandbox(const struct services_table *table,
                                    const struct ingress_interface *interfaces, size_t count,
                                    struct buf *out);

/* Appends a table that gives each gateway a conntrack zone. A client may use one source port towards two
 * nodes, and both connections may lead to one task: the kernel then gives the second another port.
 * Only for a sandbox without connections: existing ones would not be recognised any more. */
NODISCARD int ingress_write_zones(const struct ingress_interface *interfaces, size_t count,
                                  struct buf *out);

/* Appends a table for answers of unconnected UDP sockets; nothing when there is no gateway. It
 * stays when the table above is replaced. */
NODISCARD int ingress_write_datagrams(const struct services_table *table,
                                      const struct ingress_interface *interfaces, size_t count,
                                      struct buf *out);

#endif /* OVERLAYNET_RULES_INGRESS_H */
