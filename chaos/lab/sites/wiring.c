/* chaos/lab/sites/wiring.c - Bridges, veth pairs, addresses and routes. */
#include "chaos/lab/sites/wiring.h"

#include <stdio.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "overlaynet/kernel/netlink.h"
#include "overlaynet/kernel/netns.h"

enum { NOWHERE = 254 }; /* is not there: only for the default route that machines have */

size_t gateway_machine(const struct keeper_config *c, const struct lan *site)
{
    return c->nodes + 1 + (size_t)(site - c->topology.sites);
}

const struct lan *site_of_gateway(const struct keeper_config *c, size_t machine)
{
    return machine > c->nodes ? &c->topology.sites[machine - c->nodes - 1] : NULL;
}

struct link_name link_name(char kind, size_t machine)
{
    struct link_name name;

    (void)snprintf(name.text, sizeof(name.text), "%c%u", kind, (unsigned)machine + 1);
    return name;
}

static struct link_name site_bridge(const struct topology *t, const struct lan *site)
{
    return site == NULL ? (struct link_name){ "br0" } : link_name('s', (size_t)(site - t->sites));
}

static struct link_name network_bridge(const struct topology *t, const struct lan *network)
{
    return link_name('n', (size_t)(network - t->networks));
}

struct link_name first_bridge(const struct keeper_config *c, size_t machine)
{
    return site_bridge(&c->topology, topology_site_of(&c->topology, machine));
}

static int add_bridge(struct netlink *nl, struct link_name name)
{
    return netlink_add_bridge(nl, &(struct netlink_link){ .name = name.text, .up = true });
}

int wiring_make(const struct keeper_config *c, struct netlink *nl, struct errmsg *why)
{
    const struct topology *t = &c->topology;
    int rc = add_bridge(nl, site_bridge(t, NULL));

    for (size_t i = 0; i < t->site_count && rc == 0; i++)
        rc = add_bridge(nl, site_bridge(t, &t->sites[i]));
    for (size_t i = 0; i < t->network_count && rc == 0; i++)
        rc = add_bridge(nl, network_bridge(t, &t->networks[i]));
    return rc < 0 ? errmsg_system(why, rc, "cannot make the lab's network")
                  : rules_of_bridges(c, why);
}

/* --- Inside a machine */

static int set_up(struct netlink *nl, const char *name, const struct lan *l, struct ip_addr address)
{
    struct netlink_link up = { .mtu = (uint32_t)l->mtu, .up = true };
    uint32_t index = netlink_index(nl, name);
    int rc;

    /* A router finds no neighbour while its link-local address is being tested. */
    (void)netns_sysctl(path_of("ipv6/conf/%s/accept_dad", name).text, "0");
    rc = netlink_set_addr(nl, index, &address, l->subnet.bits);
    return rc < 0 ? rc : netlink_set_link(nl, index, &up);
}

static int add_route(struct netlink *nl, struct ip_prefix to, struct ip_addr via)
{
    return netlink_set_route(nl, &to, &via, netlink_index(nl, "eth0"));
}

/* Routed sites are known to all; only clients know the way to the nodes behind NAT. */
static int route_to_site(const struct keeper_config *c, struct netlink *nl, size_t machine,
                         const struct lan *site)
{
    struct ip_addr via = gateway_next_hop(&c->topology, site);
    int rc = site->nat == NAT_NONE ? add_route(nl, site->subnet, via) : 0;

    for (size_t i = 0; machine == c->nodes && lan_is_hidden(site) && i < c->nodes && rc == 0; i++) {
        struct ip_addr node = lan_address(site, i);

        if (site->nodes >> i & 1)
            rc = add_route(nl, (struct ip_prefix){ node, (uint8_t)(node.len * 8) }, via);
    }
    return rc;
}

static int join_internet(const struct keeper_config *c, struct netlink *nl, size_t machine,
                         struct ip_addr address)
{
    const struct topology *t = &c->topology;
    int rc = set_up(nl, "eth0", &t->internet, address);

    if (rc == 0)
        rc = add_route(nl, (struct ip_prefix){ 0 }, ip_prefix_at(&t->internet.subnet, NOWHERE));
    for (size_t i = 0; i < t->site_count && rc == 0; i++)
        if (&t->sites[i] != site_of_gateway(c, machine))
            rc = route_to_site(c, nl, machine, &t->sites[i]);
    return rc;
}

static int configure_host(const struct keeper_config *c, struct netlink *nl, size_t machine)
{
    const struct lan *site = topology_site_of(&c->topology, machine);
    const struct lan *network = topology_network_of(&c->topology, machine);
    int rc = site == NULL ? join_internet(c, nl, machine, topology_address(&c->topology, machine))
                          : set_up(nl, "eth0", site, lan_address(site, machine));

    if (rc == 0 && site != NULL)
        rc = add_route(nl, (struct ip_prefix){ 0 }, lan_router(site));
    if (rc == 0 && network != NULL)
        rc = set_up(nl, "eth1", network, lan_address(network, machine));
    return rc;
}

static int configure_gateway(const struct keeper_config *c, struct netlink *nl,
                             const struct lan *site, unsigned moves)
{
    const struct topology *t = &c->topology;
    bool is_ip6 = site->subnet.addr.len == IP6_LEN;
    int rc = join_internet(c, nl, gateway_machine(c, site), gateway_next_hop(t, site));

    if (rc == 0 && lan_is_hidden(site))
        rc = set_up(nl, "eth0", &t->internet, gateway_address(t, site, moves));
    for (size_t i = 0; site->nat == NAT_ONE_TO_ONE && i < c->nodes && rc == 0; i++)
        if (site->nodes >> i & 1)
            rc = set_up(nl, "eth0", &t->internet, topology_address(t, i));
    if (rc == 0)
        rc = set_up(nl, "eth1", site, lan_router(site));
    return rc < 0 ? rc : netns_sysctl(is_ip6 ? "ipv6/conf/all/forwarding" : "ipv4/ip_forward", "1");
}

static int configure(const struct keeper_config *c, size_t machine, unsigned moves,
                     struct errmsg *why)
{
    const struct lan *site = site_of_gateway(c, machine);
    struct netlink *nl = NULL;
    int rc = netlink_open(&nl);

    if (rc == 0)
        rc = netlink_set_link(nl, netlink_index(nl, "lo"), &(struct netlink_link){ .up = true });
    /* A gateway forwards nothing before it has its rules. */
    if (rc == 0 && site != NULL && rules_of_gateway(c, site, moves, why) < 0)
        rc = ERR_UNAVAILABLE;
    if (rc == 0)
        rc = site == NULL ? configure_host(c, nl, machine) : configure_gateway(c, nl, site, moves);
    netlink_close(nl);
    return rc;
}

/* --- From outside */

/* Its MAC stays, as a real one does: neighbours remember it over a restart. */
static int plug(struct netlink *nl, size_t machine, bool second, struct link_name bridge, int netns)
{
    struct link_name name = link_name(second ? 'q' : 'p', machine);
    const uint8_t mac[OVERLAY_MAC_LEN] = { 2, 0x99, 0, 0, second, (uint8_t)(machine + 1) };
    struct netlink_link port = { .name = name.text, .up = true };
    struct netlink_link end = { .name = second ? "eth1" : "eth0", .mac = mac };
    uint32_t old = netlink_index(nl, name.text); /* of a machine that lost its power a moment ago */

    port.master = netlink_index(nl, bridge.text);
    if (old != 0)
        IGNORE(netlink_delete_link(nl, old)); /* then the next call fails */
    return netlink_add_veth(nl, &port, &end, netns);
}

static int plug_all(const struct keeper_config *c, struct netlink *nl, size_t machine, int netns)
{
    const struct lan *site = site_of_gateway(c, machine);
    const struct lan *network = topology_network_of(&c->topology, machine);
    struct link_name shaped = link_name('x', machine);
    int rc = plug(nl, machine, false,
                  netlink_index(nl, shaped.text) != 0 ? shaped : first_bridge(c, machine), netns);

    if (rc == 0 && site != NULL)
        rc = plug(nl, machine, true, site_bridge(&c->topology, site), netns);
    if (rc == 0 && network != NULL)
        rc = plug(nl, machine, true, network_bridge(&c->topology, network), netns);
    return rc;
}

int wiring_connect(const struct keeper_config *c, struct netlink *nl, size_t machine,
                   pid_t process_one, unsigned moves, struct errmsg *why)
{
    int netns = netns_open_existing(path_of("/proc/%d/ns/net", (int)process_one).text), home;
    int rc = netns < 0 ? netns : plug_all(c, nl, machine, netns);

    if (rc == 0)
        rc = netns_enter(netns, &home);
    if (rc == 0) {
        rc = configure(c, machine, moves, why);
        netns_leave(home);
    }
    fd_close(netns); /* a handle only */
    return rc < 0 && why->text[0] == '\0' ? errmsg_system(why, rc, "cannot connect a machine") : rc;
}
