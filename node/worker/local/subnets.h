/* node/worker/local/subnets.h - Allocates subnets to this host's own networks, and addresses to their
 * containers. Pure.
 *
 * The allocator is the managers' (ipam.h), with the network's name as its key. Automatic subnets come from
 * Docker's pools: 172.17.0.0/16 to 172.30.0.0/16, then pieces of 192.168.0.0/16. */
#ifndef NODE_WORKER_LOCAL_SUBNETS_H
#define NODE_WORKER_LOCAL_SUBNETS_H

#include "node/worker/local/record.h"
#include "overlaynet/address/ipam.h"

/* None for NULL and for text that is no address. */
struct ip_addr subnets_addr(const char *text);

/*   ERR_INVALID */
NODISCARD int subnets_parse(const struct subnet_config_list *configs, struct ipam_network *out,
                            struct errmsg *why);

/* It means nothing to Docker either, which only stores it. */
bool subnets_is_foreign_option(const char *key);
/* Whether its option enable_icc keeps containers from reaching each other. */
bool subnets_isolates(const struct network_spec *spec);

/* Checks n->spec, sets n->subnets and n->mtu, and adds the network to `ipam`.
 *   ERR_INVALID, ERR_UNSUPPORTED, ERR_FORBIDDEN (overlap), ERR_EXHAUSTED, -ENOMEM */
NODISCARD int subnets_admit(struct ipam *ipam, struct network *n, const struct ip_prefix *routes,
                            size_t route_count, struct errmsg *why);

/* Adds a stored network. */
NODISCARD int subnets_restore(struct ipam *ipam, const struct network *n, struct errmsg *why);

/* Whether the endpoint's fixed addresses are possible on the network.  ERR_INVALID */
NODISCARD int subnets_check(const struct network *n, const struct local_endpoint *e,
                            struct errmsg *why);

/* Sets e->leased: the fixed addresses, else the previous ones if they are free, else the next ones. After
 * a failure nothing is leased.  ERR_NOT_FOUND (network), ERR_FORBIDDEN (in use), ERR_EXHAUSTED, .. */
NODISCARD int subnets_lease(struct ipam *ipam, const struct id *owner, struct local_endpoint *e,
                            struct errmsg *why);

#endif /* NODE_WORKER_LOCAL_SUBNETS_H */
