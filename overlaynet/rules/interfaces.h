/* overlaynet/rules/interfaces.h - Names the interfaces of the host that lead to containers. */
#ifndef OVERLAYNET_RULES_INTERFACES_H
#define OVERLAYNET_RULES_INTERFACES_H

#define EGRESS_BRIDGE "shoal0"  /* external connectivity */
#define UPLINK_IFNAME "egress0" /* its other end, in a sandbox */
#define INGRESS_IFNAME_PREFIX \
    "sh-"                         /* this host's interface on an ingress network; its id follows */
#define LOCAL_IFNAME_PREFIX "sl-" /* the same on a local network */

#endif /* OVERLAYNET_RULES_INTERFACES_H */
