/* overlaynet/kernel/conntrack.h - Removes entries of the kernel's connection tracking.
 *
 * The kernel decides once for each flow where it goes, and a flow lasts while packets come. A sender
 * with a fixed port, such as a router's syslog, would never reach a service that started after it, or
 * that moved. */
#ifndef OVERLAYNET_KERNEL_CONNTRACK_H
#define OVERLAYNET_KERNEL_CONNTRACK_H

#include <stddef.h>

#include "base/attr.h"
#include "overlaynet/rules/ingress.h"
#include "overlaynet/rules/vip_leads.h"

/* Forgets UDP flows of the thread's namespace to published ports that do not lead to one of their
 * backends, and TCP connections that lead to a barred one.
 * `was` and `is` are sorted: the targets before and after a change. Flows to ports of neither
 * stay, and so do replies that other connections of the host wait for.  -ENOMEM, errors of the kernel */
NODISCARD int conntrack_forget_published(const struct ingress_target *was, size_t was_count,
                                         const struct ingress_target *is, size_t is_count);

/* Forgets the flows to virtual IPs that vip_leads_end() names. The next packet of such a TCP
 * connection goes to another backend or to the rule that refuses; both reset it.
 *
 * To list flows, the kernel walks those of all namespaces. With `is_only_tcp`, the flows of this
 * namespace's sockets are looked up instead.  Errors as above */
NODISCARD int conntrack_forget_leads(const struct vip_leads *leads, bool is_only_tcp);

/* Of the namespace of a socket from nft_send_keeping(); true if that is not known. Reading the flows
 * costs 12 ms however few they are; counting them costs nothing. */
struct mnl_socket;
bool conntrack_has_flows(struct mnl_socket *socket);

/* Forgets all flows of the thread's namespace.  Errors as above */
NODISCARD int conntrack_flush(void);

#endif /* OVERLAYNET_KERNEL_CONNTRACK_H */
