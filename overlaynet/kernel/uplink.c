/* Addresses are leased by the same code that the managers use; after a restart the leases are read
 * from the sandboxes. The IPv6 address has the same offset as that of IPv4. */
#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "overlaynet/address/egress_subnet.h"
#include "overlaynet/kernel/bridge_port.h"
#include "overlaynet/kernel/forwarding.h"
#include "overlaynet/kernel/netns.h"
#include "overlaynet/kernel/plumb_impl.h"
#include "overlaynet/kernel/uplink_impl.h"

#define PORT_ID_LEN    14
#define RULES_TEXT_MAX (1u << 20)

static const struct slice lease_network = { (const uint8_t *)"egress", 6 };

void uplink_port_name(const struct id *sandbox_id, char out[OVERLAY_IFNAME_MAX])
{
    (void)snprintf(out, OVERLAY_IFNAME_MAX, "e%.*s", PORT_ID_LEN, sandbox_id->text);
}

/* --- Subnets --------------------------------------------------------------------------------- */

struct host_routes {
    uint32_t bridge;
    struct ip_prefix current; /* of the bridge */
    struct ip_prefix *items;  /* of all other interfaces */
    size_t count;
    int err;
};

static void add_route(void *ctx, const struct ip_prefix *to, uint32_t index)
{
    struct host_routes *r = ctx;
    struct ip_prefix *items;

    if (r->bridge != 0 && index == r->bridge) {
        if (to->addr.len == IP4_LEN && ip_is_none(&r->current.addr))
            r->current = *to;
        return;
    }
    items = realloc(r->items, (r->count + 1) * sizeof(*items));
    if (items == NULL) {
        r->err = -ENOMEM;
        return;
    }
    r->items = items;
    r->items[r->count++] = *to;
}

static void count_port(void *ctx, const struct netlink_found *found)
{
    struct uplink *u = ctx;

    u->port_count += found->master == u->bridge;
}

/* A bridge with another subnet goes, when no sandbox is on it. */
static int choose_subnets(struct uplink *u, const struct uplink_config *cfg, struct errmsg *why)
{
    struct host_routes routes = { .bridge = u->bridge };
    struct egress_subnet_input in = { .configured = cfg->egress4, .last = cfg->last4 };
    const struct ip_prefix *conflict;
    char a[IP_PREFIX_TEXT_MAX], b[IP_PREFIX_TEXT_MAX];
    int rc = netlink_list_routes(
        u->nl, ip_is_none(&cfg->egress4.addr) ? OVERLAY_ALL_TABLES : OVERLAY_MAIN_TABLE, add_route,
        &routes);

    if (rc == 0 && u->bridge != 0)
        rc = netlink_list_links(u->nl, count_port, u);
    if (rc == 0)
        rc = routes.err;
    if (rc < 0) {
        (void)errmsg_system(why, rc, "routes of this host");
        goto out;
    }
    in.current = routes.current;
    in.has_sandboxes = u->port_count > 0;
    in.routes = routes.items;
    in.route_count = routes.count;
    rc = egress_subnet_choose(&in, &u->subnet4, why);
    if (rc < 0)
        goto out;
    u->subnet6 = cfg->egress6;
    conflict = egress_subnet_conflict(&u->subnet6, routes.items, routes.count);
    if (conflict != NULL) {
        rc = errmsg_set(
            why, ERR_CONFLICT,
            "egress subnet %s conflicts with the route %s of this host; configure another one",
            ip_prefix_format(&u->subnet6, a), ip_prefix_format(conflict, b));
        goto out;
    }
    if (routes.current.addr.len != 0 && !ip_prefix_equal(&routes.current, &u->subnet4))
        rc = netlink_delete_link(u->nl, u->bridge);
out:
    free(routes.items);
    return rc;
}

struct ip_prefix uplink_subnet4(const struct uplink *u)
{
    return u->subnet4;
}

/* --- Bridge ---------------------------------------------------------------------------------- */

int uplink_set_gateways(struct uplink *u)
{
    struct ip_addr gateway4 = ip_prefix_at(&u->subnet4, 1);
    struct ip_addr gateway6 = ip_prefix_at(&u->subnet6, 1);
    int rc = netlink_set_addr(u->nl, u->bridge, &gateway4, u->subnet4.bits);

    if (rc == 0 && netns_sysctl("ipv6/conf/" EGRESS_BRIDGE "/disable_ipv6", "0") == 0)
        rc = netlink_set_addr(u->nl, u->bridge, &gateway6, u->subnet6.bits);
    /* A kernel without such rules has only one table. */
    IGNORE(netlink_set_subnet_rule(u->nl, &gateway4, u->subnet4.bits));
    IGNORE(netlink_set_subnet_rule(u->nl, &gateway6, u->subnet6.bits));
    return rc;
}

static int make_bridge(struct uplink *u)
{
    /* Without a fixed one a bridge has the lowest MAC of its ports, and changes it when they come and
     * go: sandboxes would have a wrong neighbour for seconds. */
    static const uint8_t mac[OVERLAY_MAC_LEN] = { 0x02, 's', 'h', 'o', 'a', 'l' };
    struct netlink_link link = { .name = EGRESS_BRIDGE, .mac = mac, .up = true };
    int rc = netlink_add_bridge(u->nl, &link);

    if (rc < 0 && rc != ERR_EXISTS)
        return rc;
    u->bridge = netlink_index(u->nl, EGRESS_BRIDGE);
    rc = netlink_set_link(u->nl, u->bridge, &(struct netlink_link){ .mac = mac, .up = true });
    return rc < 0 ? rc : uplink_set_gateways(u);
}

/* The lease of a sandbox of an earlier run is the address that it has. */
static void adopt_lease(struct uplink *u, const char *netns_dir, const char *name)
{
    char path[OVERLAY_PATH_MAX + NAME_MAX];
    struct netlink *nl = NULL;
    struct ip_addr addr;
    struct id id;
    int netns;

    if (id_parse(slice_of_str(name), &id) < 0)
        return;
    (void)snprintf(path, sizeof(path), "%s/%s", netns_dir, name);
    netns = netns_open_existing(path);
    if (netns < 0)
        return;
    if (plumb_open_netlink(netns, &nl) == 0) {
        addr = netlink_addr4(nl, netlink_index(nl, UPLINK_IFNAME));
        if (!ip_is_none(&addr)) /* in a conflict both keep what they have */
            IGNORE(ipam_reserve(u->leases, lease_network, id_slice(&id), &addr, NULL));
    }
    netlink_close(nl);
    (void)close(netns);
}

static int open_leases(struct uplink *u, const char *netns_dir)
{
    struct ipam_network n = { .subnet4 = u->subnet4, .vni = IPAM_VNI_MIN };
    struct ipam_config cfg = { 0 };
    const struct dirent *entry;
    DIR *dir;
    int rc = ipam_new(&cfg, &u->leases);

    if (rc == 0)
        rc = ipam_network_restore(u->leases, lease_network, &n, NULL);
    dir = rc < 0 ? NULL : opendir(netns_dir);
    while (dir != NULL && (entry = readdir(dir)) != NULL)
        adopt_lease(u, netns_dir, entry->d_name);
    if (dir != NULL)
        (void)closedir(dir);
    return rc;
}

int uplink_new(struct netlink *nl, const struct uplink_config *cfg, struct uplink **out,
               struct errmsg *why)
{
    struct uplink *u = calloc(1, sizeof(*u));
    unsigned changes = 0;
    int rc;

    if (u == NULL)
        return errmsg_system(why, -ENOMEM, "external connectivity");
    u->nl = nl;
    list_init(&u->published);
    buf_init(&u->rules, RULES_TEXT_MAX);
    u->bridge = netlink_index(nl, EGRESS_BRIDGE);
    (void)snprintf(u->run_dir, sizeof(u->run_dir), "%s", cfg->run_dir);
    rc = forwarding_begin(u->run_dir, u->bridge == 0 ? FORWARDING_HOST_NEW : FORWARDING_HOST_USED);
    if (rc < 0) {
        (void)errmsg_system(why, rc, "cannot record this host's settings in %s", u->run_dir);
        goto fail;
    }
    rc = choose_subnets(u, cfg, why);
    if (rc < 0)
        goto fail;
    rc = make_bridge(u);
    if (rc == 0)
        rc = open_leases(u, cfg->netns_dir);
    if (rc < 0) {
        (void)errmsg_system(why, rc, "bridge " EGRESS_BRIDGE);
        goto fail;
    }
    rc = uplink_load_rules(u, &changes, why);
    if (rc < 0)
        goto fail;
    IGNORE(forwarding_enable(u->run_dir)); /* uplink_check() reports it */
    *out = u;
    return 0;
fail:
    uplink_free(u);
    return rc;
}

void uplink_free(struct uplink *u)
{
    if (u == NULL)
        return;
    ipam_free(u->leases);
    uplink_free_ports(u);
    buf_deinit(&u->rules);
    free(u);
}

/* --- Sandboxes ------------------------------------------------------------------------------- */

struct ip_addr uplink_addr4(const struct uplink *u, const struct id *sandbox_id)
{
    return ipam_lookup(u->leases, lease_network, id_slice(sandbox_id), IP4_LEN);
}

struct ip_addr uplink_addr6(const struct uplink *u, const struct ip_addr *addr4)
{
    return ip_prefix_at(&u->subnet6, ip_prefix_offset(&u->subnet4, addr4));
}

/* The MAC needs to be known on this host only. */
static void mac_for(const struct id *sandbox_id, const struct ip_addr *addr,
                    uint8_t out[OVERLAY_MAC_LEN])
{
    overlay_mac(sandbox_id, addr, 0, out);
}

static int set_up_sandbox(struct uplink *u, struct netlink *nl, int netns,
                          const struct ip_addr *addr4, const struct ip_addr *addr6)
{
    struct ip_addr gateway4 = ip_prefix_at(&u->subnet4, 1);
    struct ip_addr gateway6 = ip_prefix_at(&u->subnet6, 1);
    const struct ip_prefix any = { 0 };
    uint32_t index = netlink_index(nl, UPLINK_IFNAME);
    int home, has_ip6, rc;

    rc = netns_enter(netns, &home);
    if (rc < 0)
        return rc;
    (void)netns_sysctl("ipv6/conf/" UPLINK_IFNAME "/accept_ra", "0");
    (void)netns_sysctl("ipv6/conf/" UPLINK_IFNAME "/addr_gen_mode", "1");
    has_ip6 = netns_sysctl("ipv6/conf/" UPLINK_IFNAME "/disable_ipv6", "0") == 0;
    netns_leave(home);
    rc = netlink_set_link(nl, index, &(struct netlink_link){ .up = true });
    if (rc == 0)
        rc = netlink_set_addr(nl, index, addr4, u->subnet4.bits);
    if (rc == 0)
        rc = netlink_set_route(nl, &any, &gateway4, index);
    if (rc == 0 && has_ip6)
        rc = netlink_set_addr(nl, index, addr6, u->subnet6.bits);
    if (rc == 0 && has_ip6)
        rc = netlink_set_route(nl, &any, &gateway6, index);
    return rc;
}

static int make_port(struct uplink *u, const char *port, int netns, const uint8_t *mac)
{
    struct netlink_link near = { .name = port };
    struct netlink_link far = { .name = UPLINK_IFNAME, .mac = mac };
    int rc = netlink_add_veth(u->nl, &near, &far, netns);
    char name[64];

    /* A port needs no link-local address, and removing one makes the kernel search all flows. */
    (void)snprintf(name, sizeof(name), "ipv6/conf/%s/addr_gen_mode", port);
    if (rc == 0)
        (void)netns_sysctl(name, "1");
    return rc;
}

int uplink_connect(struct uplink *u, const struct id *sandbox_id, struct netlink *sandbox,
                   int netns, unsigned *changes, struct errmsg *why)
{
    struct guard_identity who = { .has_ip4 = true, .has_ip6 = true };
    char name[OVERLAY_IFNAME_MAX];
    struct ip_addr addr4, addr6;
    struct errmsg lease_why = { "" };
    struct netlink_found port;
    int rc;

    rc = ipam_allocate(u->leases, lease_network, id_slice(sandbox_id), IP4_LEN, &addr4, &lease_why);
    if (rc < 0)
        return errmsg_set(why, rc, "external connectivity: %s", lease_why.text);
    addr6 = uplink_addr6(u, &addr4);
    mac_for(sandbox_id, &addr4, who.mac);
    memcpy(who.ip4, addr4.bytes, IP4_LEN);
    memcpy(who.ip6, addr6.bytes, IP6_LEN);
    uplink_port_name(sandbox_id, name);
    rc = netlink_find(u->nl, name, &port);
    if (rc == 0 && netlink_index(sandbox, UPLINK_IFNAME) == 0) {
        rc =
            netlink_delete_link(u->nl, port.index); /* its other end went with an older namespace */
        rc = rc == 0 ? ERR_NOT_FOUND : rc;
    }
    if (rc == ERR_NOT_FOUND) {
        rc = make_port(u, name, netns, who.mac);
        if (rc == 0)
            rc = netlink_find(u->nl, name, &port);
    }
    if (rc == 0 && !(port.up && !port.is_unlocked && port.master == u->bridge)) {
        (*changes)++;
        rc = bridge_port_set_up(u->nl, port.index, u->bridge, NETLINK_PORT_EGRESS, &who);
    }
    if (rc == 0)
        rc = set_up_sandbox(u, sandbox, netns, &addr4, &addr6);
    return rc < 0 ? errmsg_set(why, rc, "interface %s: %s", UPLINK_IFNAME, err_text(rc)) : 0;
}

void uplink_disconnect(struct uplink *u, const struct id *sandbox_id)
{
    char port[OVERLAY_IFNAME_MAX];
    uint32_t index;

    uplink_close_ports(u, sandbox_id);
    uplink_port_name(sandbox_id, port);
    index = netlink_index(u->nl, port);
    if (index != 0)
        (void)netlink_delete_link(u->nl, index); /* what stays is purged at the next start */
    ipam_release(u->leases, lease_network, id_slice(sandbox_id));
}

void uplink_settle(struct uplink *u)
{
    struct errmsg why;

    u->is_settled = true;
    IGNORE(uplink_load_ports(u, &why)); /* stale then */
}
