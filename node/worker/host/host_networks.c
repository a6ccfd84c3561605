/* node/worker/host/host_networks.c - Lists the addresses and routes of this machine. */
#include "node/worker/host/host_networks.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <string.h>

#include "base/err.h"
#include "node/worker/host/host_address.h"
#include "overlaynet/kernel/netlink.h"

#define ROUTE_BITS_MIN 8 /* VPNs replace the default route by two or more halves */

struct reading {
    struct str_list *out;
    int rc;
};

static void add(struct reading *r, const char *text)
{
    if (r->rc < 0 || r->out->count >= HOST_NETWORKS_MAX)
        return;
    for (size_t i = 0; i < r->out->count; i++)
        if (strcmp(r->out->items[i], text) == 0)
            return;
    r->rc = str_list_append(r->out, text);
}

static void add_address(struct reading *r, const struct ifaddrs *i)
{
    char text[IP_TEXT_MAX];
    struct ip_addr addr;

    if (i->ifa_addr == NULL || i->ifa_addr->sa_family != AF_INET ||
        host_leads_to_containers(i->ifa_name))
        return;
    addr =
        ip4_of_u32(ntohl(((const struct sockaddr_in *)(const void *)i->ifa_addr)->sin_addr.s_addr));
    if (addr.bytes[0] != 127)
        add(r, ip_format(&addr, text));
}

static void add_route(void *ctx, const struct ip_prefix *to, uint32_t index)
{
    struct reading *r = ctx;
    char name[IF_NAMESIZE], text[IP_PREFIX_TEXT_MAX];

    if (to->addr.len != IP4_LEN || to->bits < ROUTE_BITS_MIN || r->out->count >= HOST_NETWORKS_MAX)
        return;
    if (index == 0 || (if_indextoname(index, name) != NULL && !host_leads_to_containers(name)))
        add(r, ip_prefix_format(to, text));
}

int host_networks_read(struct str_list *out)
{
    struct reading r = { .out = out };
    struct netlink *nl = NULL;
    struct ifaddrs *all;
    int rc;

    if (getifaddrs(&all) < 0)
        return err_errno();
    for (const struct ifaddrs *i = all; i != NULL; i = i->ifa_next)
        add_address(&r, i);
    freeifaddrs(all);
    rc = netlink_open(&nl);
    if (rc == 0)
        rc = netlink_list_routes(nl, OVERLAY_ALL_TABLES, add_route, &r);
    netlink_close(nl);
    return rc < 0 ? rc : r.rc;
}
