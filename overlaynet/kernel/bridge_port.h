/* overlaynet/kernel/bridge_port.h - Connects a sandbox's interface to a bridge, so that it can send
 * only from its own addresses. */
#ifndef OVERLAYNET_KERNEL_BRIDGE_PORT_H
#define OVERLAYNET_KERNEL_BRIDGE_PORT_H

#include <stdint.h>

#include "base/attr.h"
#include "overlaynet/kernel/netlink.h"
#include "overlaynet/wire/guard.h"

/* Polices the interface `port`, puts it on the bridge, locks it to its MAC, and only then brings it
 * up: the first frame must find everything.  errors of netlink and of bpf(2) */
NODISCARD int bridge_port_set_up(struct netlink *nl, uint32_t port, uint32_t bridge,
                                 enum netlink_port_role role, const struct guard_identity *who);

#endif /* OVERLAYNET_KERNEL_BRIDGE_PORT_H */
