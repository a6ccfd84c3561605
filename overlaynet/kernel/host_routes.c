/* The routes of this host that new local networks must not hide. */
#include <net/if.h>
#include <string.h>

#include "overlaynet/kernel/netlink.h"
#include "overlaynet/rules/interfaces.h"

struct routes {
    struct ip_prefix *items;
    size_t count, cap;
};

static void add_route(void *ctx, const struct ip_prefix *to, uint32_t index)
{
    struct routes *r = ctx;
    char name[IF_NAMESIZE];

    if (r->count == r->cap)
        return;
    if (index == 0 || (if_indextoname(index, name) != NULL &&
                       strncmp(name, LOCAL_IFNAME_PREFIX, strlen(LOCAL_IFNAME_PREFIX)) != 0))
        r->items[r->count++] = *to;
}

int overlay_host_routes(enum overlay_tables tables, struct ip_prefix *out, size_t cap)
{
    struct routes routes = { .items = out, .cap = cap };
    struct netlink *nl = NULL;
    int rc = netlink_open(&nl);

    if (rc == 0)
        rc = netlink_list_routes(nl, tables, add_route, &routes);
    netlink_close(nl);
    return rc < 0 ? rc : (int)routes.count;
}
