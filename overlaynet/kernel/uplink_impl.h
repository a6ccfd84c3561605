/* overlaynet/kernel/uplink_impl.h - Declares the state of the bridge that gives containers external
 * connectivity, and of the ports published through it. Private to uplink*.c. */
#ifndef OVERLAYNET_KERNEL_UPLINK_IMPL_H
#define OVERLAYNET_KERNEL_UPLINK_IMPL_H

#include "base/buf.h"
#include "base/collections/list.h"
#include "overlaynet/address/ipam.h"
#include "overlaynet/kernel/firewalls.h"
#include "overlaynet/kernel/uplink.h"
#include "overlaynet/rules/egress.h"

/* Ports of the host that lead to a sandbox. */
struct published {
    struct list link;
    struct id sandbox_id;
    size_t count;
    struct overlay_publish ports[];
};

struct uplink {
    struct netlink *nl;
    char run_dir[OVERLAY_PATH_MAX];
    struct ip_prefix subnet4, subnet6;
    struct ipam *leases;
    uint32_t bridge;
    size_t port_count; /* of the bridge, when the program started */
    struct list published;
    bool is_stale;    /* the maps of ports are out of date: the next change rewrites them */
    bool is_settled;  /* the maps have no ports of an earlier run that are to be kept */
    struct buf rules; /* the text of the table that is loaded */
    int rule_count;   /* of that table in the kernel */
    struct firewalls firewalls;
};

/* The sandbox's addresses on the bridge; none when it is not connected. */
struct ip_addr uplink_addr6(const struct uplink *u, const struct ip_addr *addr4);

/* The bridge's addresses, with the routes to their subnets. */
NODISCARD int uplink_set_gateways(struct uplink *u);

/* uplink_rules.c: loads the table if it is missing, differs or has lost rules. */
NODISCARD int uplink_load_rules(struct uplink *u, unsigned *changes, struct errmsg *why);

/* uplink_ports.c */
NODISCARD int uplink_load_ports(struct uplink *u, struct errmsg *why); /* all; no others remain */
void uplink_close_ports(struct uplink *u, const struct id *sandbox_id);
void uplink_free_ports(struct uplink *u);

#endif /* OVERLAYNET_KERNEL_UPLINK_IMPL_H */
