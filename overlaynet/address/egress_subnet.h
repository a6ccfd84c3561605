/* overlaynet/address/egress_subnet.h - Chooses the subnet through which containers reach addresses
 * outside the cluster. Pure.
 *
 * The subnet never leaves the host, so any will do that the host does not need itself. A route of the
 * host is a conflict only if it is as specific as the subnet or more: of other overlapping routes the
 * kernel prefers ours, and only the addresses in it cannot be reached there. */
#ifndef OVERLAYNET_ADDRESS_EGRESS_SUBNET_H
#define OVERLAYNET_ADDRESS_EGRESS_SUBNET_H

#include <stddef.h>

#include "base/attr.h"
#include "base/errmsg.h"
#include "overlaynet/address/ip.h"

#define EGRESS_SUBNET4_DEFAULT "172.31.192.0/18"
#define EGRESS_SUBNET6_DEFAULT "fdf6:7368:6f61:6c00::/64"

struct egress_subnet_input {
    struct ip_prefix configured;    /* by the administrator; none = automatic */
    struct ip_prefix current;       /* in use on this host; none = none */
    bool has_sandboxes;             /* with addresses of `current`: it is kept */
    struct ip_prefix last;          /* used before the last reboot; preferred */
    const struct ip_prefix *routes; /* of the host, without those of `current` */
    size_t route_count;
};

/* Of IPv4.
 *   ERR_CONFLICT  with a route of the host; `why` names both */
NODISCARD int egress_subnet_choose(const struct egress_subnet_input *in, struct ip_prefix *out,
                                   struct errmsg *why);

/* The first route that conflicts with a subnet of any family; NULL = none. */
const struct ip_prefix *egress_subnet_conflict(const struct ip_prefix *subnet,
                                               const struct ip_prefix *routes, size_t count);

#endif /* OVERLAYNET_ADDRESS_EGRESS_SUBNET_H */
