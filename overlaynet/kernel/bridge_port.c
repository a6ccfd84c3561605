/* One order for all ports, whatever bridge they belong to. */
#include "overlaynet/kernel/bridge_port.h"

#include <unistd.h>

#include "overlaynet/kernel/guard_bpf.h"

int bridge_port_set_up(struct netlink *nl, uint32_t port, uint32_t bridge,
                       enum netlink_port_role role, const struct guard_identity *who)
{
    /* Frames for the host skip the bridging. With br_netfilter, one for a published port would be
     * bridged to its container, which isolated ports forbid; now the host routes it. */
    int program = guard_bpf_load(who, role == NETLINK_PORT_EGRESS ? bridge : 0), rc;

    if (program < 0)
        return program;
    rc = netlink_set_ingress_program(nl, port, program);
    (void)close(program); /* the kernel keeps it */
    if (rc == 0)
        rc = netlink_set_link(nl, port, &(struct netlink_link){ .master = bridge });
    if (rc == 0)
        rc = netlink_set_port(nl, port, role);
    if (rc == 0)
        rc = netlink_set_fdb(nl, port, who->mac);
    if (rc == 0)
        rc = netlink_set_link(nl, port, &(struct netlink_link){ .up = true });
    return rc;
}
