/* A sandbox: its namespace, and a filtered veth pair for each of its interfaces. */
#include "overlaynet/kernel/plumb_impl.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "overlaynet/kernel/bridge_port.h"
#include "overlaynet/kernel/conntrack.h"
#include "overlaynet/kernel/netns.h"

#define PORT_ID_LEN 14 /* of the id's characters: an interface name has 15 */

/* In a sandbox, our interfaces are known by their names, or else by this group. */
#define NAMED_GROUP 0x5348

static bool has_usual_name(const char *name)
{
    return strncmp(name, "eth", 3) == 0;
}

static void port_name(const struct id *endpoint_id, char out[OVERLAY_IFNAME_MAX])
{
    (void)snprintf(out, OVERLAY_IFNAME_MAX, "p%.*s", PORT_ID_LEN, endpoint_id->text);
}

static struct guard_identity identity_of(const struct plumb_interface *iface)
{
    struct guard_identity who = { .has_ip4 = !ip_is_none(&iface->ip4),
                                  .has_ip6 = !ip_is_none(&iface->ip6),
                                  .any_source = iface->gateway };

    memcpy(who.mac, iface->mac, OVERLAY_MAC_LEN);
    memcpy(who.ip4, iface->ip4.bytes, IP4_LEN);
    memcpy(who.ip6, iface->ip6.bytes, IP6_LEN);
    return who;
}

/* In the sandbox's namespace: which messages of others its interface accepts. */
static void set_interface_sysctls(const struct plumb_interface *iface)
{
    static const struct {
        const char *knob, *value;
    } knobs[] = {
        { "ipv4/conf/%s/arp_announce", "2" }, /* send requests with this interface's address only */
        { "ipv4/conf/%s/arp_ignore", "1" },
        { "ipv4/conf/%s/accept_redirects", "0" },
        { "ipv6/conf/%s/accept_ra", "0" },
        { "ipv6/conf/%s/autoconf", "0" },
        { "ipv6/conf/%s/accept_redirects", "0" },
        { "ipv6/conf/%s/addr_gen_mode", "1" }, /* no address that the guard would reject */
    };
    char name[96];

    for (size_t i = 0; i < ARRAY_LEN(knobs); i++) {
        (void)snprintf(name, sizeof(name), "%.*s%s%s",
                       (int)(strchr(knobs[i].knob, '%') - knobs[i].knob), knobs[i].knob,
                       iface->ifname, strchr(knobs[i].knob, '%') + 2);
        (void)netns_sysctl(name, knobs[i].value); /* a kernel without IPv6 has nothing to set */
    }
    (void)snprintf(name, sizeof(name), "ipv6/conf/%s/disable_ipv6", iface->ifname);
    (void)netns_sysctl(name, ip_is_none(&iface->ip6) ? "1" : "0");
}

/* Addresses and state of the sandbox's side. `nl` speaks to its namespace. */
static int set_up_interface(struct netlink *nl, int netns, const struct plumb_interface *iface,
                            unsigned *changes)
{
    struct netlink_found is;
    int home, rc = netlink_find(nl, iface->ifname, &is);
    bool other_mac;

    if (rc < 0)
        return rc;
    other_mac = memcmp(is.mac, iface->mac, OVERLAY_MAC_LEN) != 0;
    if (netns >= 0) {
        rc = netns_enter(netns, &home);
        if (rc < 0)
            return rc;
        set_interface_sysctls(iface);
        netns_leave(home);
    } else {
        set_interface_sysctls(iface);
    }
    if (!is.up || is.mtu != iface->mtu || other_mac)
        (*changes)++;
    /* The same MAC once more would make the kernel forget every neighbour, permanent ones too. */
    rc = netlink_set_link(nl, is.index,
                          &(struct netlink_link){ .mac = other_mac ? iface->mac : NULL,
                                                  .mtu = iface->mtu,
                                                  .gso_max_segs = PLUMB_GSO_SEGS,
                                                  .up = true });
    if (rc == 0 && !ip_is_none(&iface->ip4))
        rc = netlink_set_addr(nl, is.index, &iface->ip4, iface->bits4);
    if (rc == 0 && !ip_is_none(&iface->ip6))
        rc = netlink_set_addr(nl, is.index, &iface->ip6, iface->bits6);
    if (rc == 0 && netns < 0) { /* a kernel without such rules has only one table */
        IGNORE(netlink_set_subnet_rule(nl, &iface->ip4, iface->bits4));
        IGNORE(netlink_set_subnet_rule(nl, &iface->ip6, iface->bits6));
    }
    return rc;
}

/* Creates the pair; both ends stay down until their filter is in place. */
static int make_pair(struct wired_network *n, int netns, const struct plumb_interface *iface,
                     const char *port)
{
    struct netlink_link near = { .name = port, .mtu = iface->mtu };
    struct netlink_link far = { .name = iface->ifname, .mtu = iface->mtu, .mac = iface->mac };
    int host, rc;

    if (netns >= 0) {
        far.group = has_usual_name(far.name) ? 0 : NAMED_GROUP;
        return netlink_add_veth(n->nl, &near, &far, netns);
    }
    host = netns_open_existing("/proc/thread-self/ns/net");
    if (host < 0)
        return host;
    rc = netlink_add_veth(n->nl, &near, &far, host);
    (void)close(host); /* read only */
    return rc;
}

static bool is_port_right(const struct wired_network *n, const struct netlink_found *port)
{
    return port->up && !port->is_unlocked && port->master == n->bridge;
}

int plumb_connect(struct plumb *p, struct netlink *nl, int netns,
                  const struct plumb_interface *iface, unsigned *changes, struct errmsg *why)
{
    struct wired_network *n = plumb_find_network(p, &iface->network_id);
    struct guard_identity who = identity_of(iface);
    char name[OVERLAY_IFNAME_MAX];
    struct netlink_found port;
    int rc;

    if (n == NULL)
        return errmsg_set(why, ERR_NOT_FOUND, "network %s is not up", iface->network_id.text);
    port_name(&iface->endpoint_id, name);
    rc = netlink_find(n->nl, name, &port);
    if (rc == 0 && netlink_index(nl, iface->ifname) == 0) {
        rc = netlink_delete_link(n->nl, port.index); /* its other end went with an older sandbox */
        rc = rc == 0 ? ERR_NOT_FOUND : rc;
    }
    if (rc == ERR_NOT_FOUND) {
        rc = make_pair(n, netns, iface, name);
        if (rc == 0)
            rc = netlink_find(n->nl, name, &port);
    }
    if (rc == 0 && !is_port_right(n, &port)) {
        (*changes)++;
        rc = bridge_port_set_up(n->nl, port.index, n->bridge,
                                iface->is_isolated ? NETLINK_PORT_ISOLATED : NETLINK_PORT_CONTAINER,
                                &who);
    }
    if (rc == 0)
        rc = set_up_interface(nl, netns, iface, changes);
    if (rc < 0)
        return errmsg_set(why, rc, "interface %s: %s", iface->ifname, err_text(rc));
    return 0;
}

/* Interfaces of the sandbox that it should not have. */
struct stray_search {
    const struct plumb_sandbox *sandbox;
    uint32_t found[OVERLAY_ATTACHMENTS_MAX];
    size_t count;
};

static void match_stray(void *ctx, const struct netlink_found *found)
{
    struct stray_search *s = ctx;

    if (strcmp(found->kind, "veth") != 0 || s->count == ARRAY_LEN(s->found))
        return;
    if (strcmp(found->name, UPLINK_IFNAME) == 0 && s->sandbox->egress)
        return;
    if (s->sandbox->local && !has_usual_name(found->name) && found->group != NAMED_GROUP)
        return; /* the container's own, such as those of containers inside it */
    for (size_t i = 0; i < s->sandbox->interface_count; i++)
        if (strcmp(found->name, s->sandbox->interfaces[i].ifname) == 0)
            return;
    s->found[s->count++] = found->index;
}

static int remove_strays(struct netlink *nl, const struct plumb_sandbox *sandbox, unsigned *changes)
{
    struct stray_search s = { .sandbox = sandbox };
    int rc = netlink_list_links(nl, match_stray, &s);

    for (size_t i = 0; rc == 0 && i < s.count; i++) {
        rc = netlink_delete_link(nl, s.found[i]);
        (*changes)++;
    }
    return rc;
}

static int connect_interfaces(struct plumb *p, struct netlink *nl, int netns,
                              const struct plumb_sandbox *sandbox, unsigned *changes,
                              struct errmsg *why)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < sandbox->interface_count; i++)
        rc = plumb_connect(p, nl, netns, &sandbox->interfaces[i], changes, why);
    return rc;
}

int plumb_sandbox_up(struct plumb *p, const struct plumb_sandbox *sandbox, unsigned *changes,
                     struct errmsg *why)
{
    struct netlink_link up = { .up = true };
    struct netlink *nl = NULL;
    char path[OVERLAY_PATH_MAX];
    int netns, created = 0, rc;

    if (sandbox->in_host)
        return connect_interfaces(p, p->host, -1, sandbox, changes, why);
    if (sandbox->egress && p->uplink == NULL)
        return errmsg_set(why, ERR_UNSUPPORTED, "external connectivity is disabled on this node");
    plumb_sandbox_path(p->run_dir, &sandbox->id, path);
    netns = netns_open(path, &created);
    if (netns < 0)
        return errmsg_set(why, netns, "namespace %s: %s", path, err_text(netns));
    *changes += created != 0;
    rc = plumb_open_netlink(netns, &nl);
    if (rc == 0)
        rc = netlink_set_link(nl, netlink_index(nl, "lo"), &up);
    if (rc == 0 && created == 0)
        rc = remove_strays(nl, sandbox, changes);
    if (rc < 0)
        (void)errmsg_set(why, rc, "namespace %s: %s", path, err_text(rc));
    else
        rc = connect_interfaces(p, nl, netns, sandbox, changes, why);
    if (!sandbox->egress && created == 0 && p->uplink != NULL)
        uplink_disconnect(p->uplink, &sandbox->id);
    if (rc == 0 && sandbox->egress)
        rc = uplink_connect(p->uplink, &sandbox->id, nl, netns, changes, why);
    if (rc == 0 && sandbox->egress)
        rc = uplink_publish(p->uplink, &sandbox->id, sandbox->publish, sandbox->publish_count, why);
    netlink_close(nl);
    (void)close(netns);
    return rc;
}

struct ip_addr plumb_sandbox_egress(const struct plumb *p, const struct id *id)
{
    return p->uplink == NULL ? (struct ip_addr){ 0 } : uplink_addr4(p->uplink, id);
}

static void join_group(struct netlink *nl, const char *ifname)
{
    uint32_t index = netlink_index(nl, ifname);

    if (index != 0)
        IGNORE(netlink_set_link(nl, index, &(struct netlink_link){ .group = NAMED_GROUP }));
}

static void delete_interfaces(const struct plumb_sandbox *sandbox)
{
    struct netlink *nl;

    if (netlink_open(&nl) < 0)
        return;
    for (size_t i = 0; i < sandbox->interface_count; i++)
        join_group(nl, sandbox->interfaces[i].ifname);
    if (sandbox->egress)
        join_group(nl, UPLINK_IFNAME);
    (void)netlink_delete_group(nl, NAMED_GROUP);
    netlink_close(nl);
}

/* The fast way to remove its interfaces; a failure only costs time. While a namespace has flows, the
 * kernel searches the flows of the whole host for each interface and address that it loses. */
static void empty_namespace(const char *netns_path, const struct plumb_sandbox *sandbox)
{
    int netns = netns_open_existing(netns_path), home;

    if (netns < 0)
        return;
    if (netns_enter(netns, &home) == 0) {
        IGNORE(conntrack_flush());
        delete_interfaces(sandbox);
        netns_leave(home);
    }
    (void)close(netns);
}

int plumb_sandbox_down(struct plumb *p, const struct plumb_sandbox *sandbox, struct errmsg *why)
{
    char path[OVERLAY_PATH_MAX], port[OVERLAY_IFNAME_MAX];
    int rc;

    plumb_sandbox_path(p->run_dir, &sandbox->id, path);
    if (!sandbox->in_host)
        empty_namespace(path, sandbox);
    for (size_t i = 0; i < sandbox->interface_count; i++) {
        struct wired_network *n = plumb_find_network(p, &sandbox->interfaces[i].network_id);

        port_name(&sandbox->interfaces[i].endpoint_id, port);
        if (n != NULL && netlink_index(n->nl, port) != 0)
            (void)netlink_delete_link(n->nl, netlink_index(n->nl, port)); /* takes its peer along */
    }
    if (sandbox->in_host)
        return 0;
    if (p->uplink != NULL)
        uplink_disconnect(p->uplink, &sandbox->id);
    rc = netns_delete(path);
    return rc < 0 ? errmsg_set(why, rc, "namespace %s: %s", path, err_text(rc)) : 0;
}
