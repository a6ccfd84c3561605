/* overlaynet/kernel/uplink.h - Connects containers to addresses outside the cluster, through a
 * bridge of the host and masquerading.
 *
 * Sandboxes with external connectivity get an interface "egress0" on the bridge "shoal0" in the host's
 * namespace, an address of the egress subnets, which never leave the host, and a default route. Ports
 * of the bridge are isolated: sandboxes reach the host and the outside through it, not each other. The
 * host's own ports can be published to a sandbox.
 *
 * Rules and settings of the host that this needs are checked by uplink_check(): call it when
 * host_watch.h reports a change. */
#ifndef OVERLAYNET_KERNEL_UPLINK_H
#define OVERLAYNET_KERNEL_UPLINK_H

#include "base/attr.h"
#include "base/errmsg.h"
#include "base/id.h"
#include "overlaynet/kernel/netlink.h"
#include "overlaynet/rules/interfaces.h"

struct uplink;

struct uplink_config {
    const char *run_dir;      /* for the record of settings; copied */
    const char *netns_dir;    /* namespaces of sandboxes, by their ids */
    struct ip_prefix egress4; /* none = automatic: address/egress_subnet.h */
    struct ip_prefix egress6;
    struct ip_prefix last4; /* the subnet before the last reboot; none = unknown */
};

/* Makes the bridge and its rules. Borrows `nl`, which belongs to the host's namespace, until
 * uplink_free(). Firewalls that cannot be changed are no error here: uplink_check() reports them.
 *   ERR_CONFLICT  an egress subnet conflicts with a route of this host */
NODISCARD int uplink_new(struct netlink *nl, const struct uplink_config *cfg, struct uplink **out,
                         struct errmsg *why);
void uplink_free(struct uplink *u); /* kernel objects stay; accepts NULL */

struct ip_prefix uplink_subnet4(const struct uplink *u);

/* The name of a sandbox's port on the bridge. */
void uplink_port_name(const struct id *sandbox_id, char out[OVERLAY_IFNAME_MAX]);

/* Restores what other programs removed: our rules, forwarding, and the acceptance of containers'
 * traffic by other firewalls. *changes counts what was missing. */
NODISCARD int uplink_check(struct uplink *u, unsigned *changes, struct errmsg *why);

/* Connects a sandbox, or finds it connected. `sandbox` belongs to the namespace `netns`. */
NODISCARD int uplink_connect(struct uplink *u, const struct id *sandbox_id, struct netlink *sandbox,
                             int netns, unsigned *changes, struct errmsg *why);
/* Ports of this host that lead to the sandbox, which is connected; they replace the previous ones.
 *   ERR_CONFLICT  another sandbox has one of them */
NODISCARD int uplink_publish(struct uplink *u, const struct id *sandbox_id,
                             const struct overlay_publish *ports, size_t count, struct errmsg *why);

struct ip_addr uplink_addr4(const struct uplink *u, const struct id *sandbox_id);
void uplink_disconnect(struct uplink *u, const struct id *sandbox_id);

/* All sandboxes were connected or disconnected: closes ports of an earlier run. */
void uplink_settle(struct uplink *u);

#endif /* OVERLAYNET_KERNEL_UPLINK_H */
