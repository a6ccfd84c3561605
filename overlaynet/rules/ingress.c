/* The backends of a port are spread over slots, of which a random one is taken: one map for all ports
 * of a family, whatever their number. A rule can only draw from a fixed range, so there are a few
 * ranges with a rule each, and a port has its slots in the range that suits its number of backends.
 * The other rules find nothing for it. Old versions of nft cannot have a random number in a key of
 * several parts, and get a rule for each port. */
#include "overlaynet/rules/ingress.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/byte_order.h"

#define MARK_BASE     0x53000000u
#define PROTOCOL_TCP  6
#define PORTS_BY_BYTE 8192 /* a bit for each port */
#define ASKERS_MAX    65536
#define ASKED_S       180 /* conntrack keeps a UDP flow with answers for 120 */

#define SLOTS_MAX         4096                     /* of one port */
#define SERVICE_SLOTS_MAX (16 * OVERLAY_PORTS_MAX) /* of all ports of a service */
#define SHARE_MIN         8 /* slots of each backend, where the shares cannot be equal */

uint32_t ingress_mark(const struct ip_addr *gateway4)
{
    return MARK_BASE | (ip4_to_u32(gateway4) & 0xffffffu);
}

/* --- The host -------------------------------------------------------------------------------- */

static const uint8_t families[] = { IP4_LEN, IP6_LEN };

/* The sizes of the ranges, which follow each other. Each number up to 16 divides one of the first eight. */
static const uint32_t range_sizes[] = { 12, 16, 10, 14, 9, 11, 13, 15, 64, 256, 1024, SLOTS_MAX };

struct range {
    uint32_t first, size;
};

/* The first one that gives `count` backends equal or nearly equal shares, or else the largest that the
 * service's `port_count` ports can all have. */
static struct range choose_range(size_t count, size_t port_count)
{
    struct range best = { 0 };
    uint32_t first = 0;

    for (size_t i = 0; i < ARRAY_LEN(range_sizes); first += range_sizes[i++]) {
        const struct range r = { first, range_sizes[i] };

        if (r.size * port_count > SERVICE_SLOTS_MAX)
            break;
        if (r.size % count == 0 || r.size >= count * SHARE_MIN)
            return r;
        if (r.size > best.size)
            best = r;
    }
    return best;
}

struct ports {
    const struct services_table *table;
    const struct id *node_id;
    struct buf *out;
    struct nft_batch *batch;         /* takes the elements instead of `out`; may be NULL */
    uint8_t family;                  /* IP4_LEN or IP6_LEN */
    uint8_t taken[2][PORTS_BY_BYTE]; /* by an earlier service */
    size_t count;
    enum ingress_form form;
};

static const struct ip_addr *addr_of(const struct ports *p, const struct backend *b)
{
    return p->family == IP4_LEN ? &b->ip4 : &b->ip6;
}

static bool is_here(const struct ports *p, const struct backend *b)
{
    return id_equal(&b->node_id, p->node_id);
}

struct destination {
    const struct ip_addr *addr;
    uint16_t port;
};

/* Finds the backends to which a published port leads, and returns their number. */
static size_t find_destinations(const struct ports *p, const struct service_group *g,
                                const struct overlay_published *port,
                                struct destination out[SLOTS_MAX])
{
    const bool prefers_local = g->prefers_local || p->table->is_frozen;
    bool only_here = false;
    size_t n = 0;

    LIST_EACH (it, &g->backends) {
        const struct backend *b = CONTAINER_OF(it, struct backend, link);
        const struct destination to = { addr_of(p, b), backend_target(b, port) };

        if (to.port == 0 || ip_is_none(to.addr) || !services_table_prefers(p->table, b))
            continue;
        if (prefers_local && is_here(p, b) && !only_here) {
            only_here = true;
            n = 0;
        }
        if (n < SLOTS_MAX && (!only_here || is_here(p, b)))
            out[n++] = to;
    }
    return n;
}

static const char *map_of(const struct ports *p)
{
    return p->family == IP4_LEN ? "ports4" : "ports6";
}

/* Each part of a key or a value is padded to four bytes. */
static int add_element(const struct ports *p, const struct overlay_published *port, uint32_t slot,
                       const struct destination *to)
{
    uint8_t key[12] = { [0] = port->protocol,
                        [4] = (uint8_t)(port->published_port >> 8),
                        [5] = (uint8_t)port->published_port };
    uint8_t value[IP6_LEN + 4] = { 0 };

    memcpy(key + 8, &slot, sizeof(slot)); /* as numgen leaves it in its register */
    memcpy(value, to->addr->bytes, to->addr->len);
    be_put(value + to->addr->len, to->port, 2);
    nft_element_add(p->batch, map_of(p), key, sizeof(key), value, to->addr->len + 4u);
    return p->batch->err;
}

static int write_element(struct ports *p, const struct overlay_published *port, uint32_t slot,
                         const struct destination *to)
{
    char text[IP_TEXT_MAX];

    if (p->batch != NULL)
        return add_element(p, port, slot, to);
    return buf_printf(p->out, "%s\n      %s . %u . %u : %s . %u",
                      p->count++ == 0 ? "    elements = {" : ",",
                      port->protocol == PROTOCOL_TCP ? "tcp" : "udp", port->published_port, slot,
                      ip_format(to->addr, text), to->port);
}

/* Such a rule has one target port. It takes the share of the first `count` of `left` destinations. */
static int write_port_rule(const struct ports *p, const struct overlay_published *port,
                           const struct destination *to, size_t count, size_t left)
{
    bool is_ip4 = p->family == IP4_LEN;
    char text[IP_TEXT_MAX];

    buf_putf(p->out, "    meta nfproto %s %s dport %u", is_ip4 ? "ipv4" : "ipv6",
             port->protocol == PROTOCOL_TCP ? "tcp" : "udp", port->published_port);
    if (count < left)
        buf_putf(p->out, " numgen random mod %zu < %zu", left, count);
    buf_putf(p->out, " dnat %s to numgen random mod %zu map {", is_ip4 ? "ip" : "ip6", count);
    for (size_t i = 0; i < count; i++)
        buf_putf(p->out, " %zu : %s,", i, ip_format(to[i].addr, text));
    buf_putf(p->out, " } : %u\n", to->port);
    return buf_error(p->out);
}

static int write_port(struct ports *p, const struct service_group *g,
                      const struct overlay_published *port)
{
    struct destination all[SLOTS_MAX];
    const struct destination *to = all;
    size_t n = find_destinations(p, g, port, all);
    struct range range;
    int rc = 0;

    if (n == 0)
        return 0;
    range = choose_range(n, g->port_count);
    if (n > range.size) { /* the service's ports together still use all backends */
        to += port->published_port % (n - range.size + 1);
        n = range.size;
    }
    for (size_t i = 0, first = 0; rc == 0 && i < n; i++) {
        if (p->form == INGRESS_MAPS) {
            for (size_t slot = i; rc == 0 && slot < range.size; slot += n)
                rc = write_element(p, port, range.first + (uint32_t)slot, &to[i]);
        } else if (i + 1 == n || to[i + 1].port != to[i].port) {
            rc = write_port_rule(p, port, &to[first], i + 1 - first, n - first);
            first = i + 1;
        }
    }
    return rc;
}

static bool take(struct ports *p, const struct overlay_published *port)
{
    uint8_t *byte = &p->taken[port->protocol == PROTOCOL_TCP][port->published_port / 8];
    uint8_t bit = (uint8_t)(1u << port->published_port % 8);

    if ((*byte & bit) != 0)
        return false;
    *byte |= bit;
    return true;
}

static int write_ports(struct ports *p, const struct id *networks, size_t count)
{
    int rc = 0;

    for (size_t i = 0; i < count; i++) {
        const struct service_net *net = services_table_net(p->table, &networks[i]);
        struct map_iter it = { 0 };

        while (rc == 0 && net != NULL && map_next(&net->groups, &it)) {
            const struct service_group *g = it.value;

            for (size_t k = 0; rc == 0 && k < g->port_count; k++)
                if (take(p, &g->ports[k]))
                    rc = write_port(p, g, &g->ports[k]);
        }
    }
    if (rc == 0 && p->count > 0)
        rc = buf_append_str(p->out, "\n    }\n");
    return rc;
}

/* An interface takes what belongs to connections that left through it, and nothing else: containers of
 * the network reach neither the host nor what is behind it. A SYN that conntrack takes for part of a
 * connection that was just reset is dropped: when the client repeats it, that one is forgotten. */
static int write_interface(const struct id *network, struct buf *out)
{
    char name[OVERLAY_IFNAME_MAX];

    (void)snprintf(name, sizeof(name), INGRESS_IFNAME_FORMAT, network->text);
    return buf_printf(
        out,
        "  chain source {\n"
        "    oifname \"%s\" fib saddr type local masquerade\n"
        "    oifname \"%s\" iifname \"" EGRESS_BRIDGE "\" masquerade\n"
        "  }\n"
        "  chain loopback {\n"
        "    iifname \"%s\" ip daddr 127.0.0.0/8 drop\n"
        "  }\n"
        "  chain to_host {\n"
        "    iifname \"%s\" ct direction original drop\n"
        "  }\n"
        "  chain through_host {\n"
        "    iifname \"%s\" ct direction original drop\n"
        "    oifname \"%s\" tcp flags == syn ct status assured ct expiration < 2s drop\n"
        "  }\n",
        name, name, name, name, name, name);
}

#define INGRESS_CLEAR "table inet " INGRESS_TABLE "\ndelete table inet " INGRESS_TABLE "\n"
#define SLOT_KEY      "meta l4proto . th dport . numgen random mod %" PRIu32

/* A neighbour can send packets to 127.0.0.1, and the kernel drops them only after the DNAT. */
static int write_guard(const struct overlay_published *port, enum ingress_side side,
                       struct buf *out)
{
    bool is_ip4 = port->addr.len == IP4_LEN, is_outside = side == INGRESS_FROM_OUTSIDE;
    char match[32], text[IP_TEXT_MAX];

    if (ip_is_none(&port->addr) && (port->ifname[0] == '\0' || !is_outside))
        return 0;
    (void)snprintf(match, sizeof(match), "%s dport %u",
                   port->protocol == PROTOCOL_TCP ? "tcp" : "udp", port->published_port);
    if (ip_is_none(&port->addr))
        return buf_printf(out, "    iifname != \"%s\" %s return\n", port->ifname, match);
    if (is_outside && is_ip4 && port->addr.bytes[0] == 127)
        return buf_printf(out, "    %s return comment \"only %s\"\n", match,
                          ip_format(&port->addr, text));
    buf_putf(out, "    meta nfproto %s %s return\n", is_ip4 ? "ipv6" : "ipv4", match);
    if (!ip_is_unspecified(&port->addr))
        buf_putf(out, "    %s daddr != %s %s return\n", is_ip4 ? "ip" : "ip6",
                 ip_format(&port->addr, text), match);
    return buf_error(out);
}

static int write_loopback_guard(const struct overlay_published *port, struct buf *out)
{
    const char *protocol = port->protocol == PROTOCOL_TCP ? "tcp" : "udp";

    return buf_printf(out,
                      "    ip daddr 127.0.0.0/8 %s dport %u return\n"
                      "    ip6 daddr ::1 %s dport %u return\n",
                      protocol, port->published_port, protocol, port->published_port);
}

int ingress_write_guards(const struct services_table *table, const struct id *networks,
                         size_t count, enum ingress_side side, struct buf *out)
{
    int rc = 0;

    for (size_t i = 0; i < count; i++) {
        const struct service_net *net = services_table_net(table, &networks[i]);
        struct map_iter it = { 0 };

        while (rc == 0 && net != NULL && map_next(&net->groups, &it)) {
            const struct service_group *g = it.value;

            for (size_t k = 0; rc == 0 && k < g->port_count; k++) {
                rc = write_guard(&g->ports[k], side, out);
                if (rc == 0 && g->ports[k].spares_loopback)
                    rc = write_loopback_guard(&g->ports[k], out);
            }
        }
    }
    return rc;
}

/* Two chains for each hook: a packet that is under way while the table is replaced can pass the new chain
 * before the change and the old one after it, when each is empty. That cannot happen to it twice. */
static int write_entrances(const struct services_table *table, const struct id *networks,
                           size_t count, struct buf *out)
{
    static const struct {
        const char *name, *hook;
        int priority;
        enum ingress_side side;
    } chains[] = {
        { "from_outside", "prerouting", -102, INGRESS_FROM_OUTSIDE },
        { "from_outside_again", "prerouting", -101, INGRESS_FROM_OUTSIDE },
        { "from_here", "output", -102, INGRESS_FROM_HERE },
        { "from_here_again", "output", -101, INGRESS_FROM_HERE },
    };
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < ARRAY_LEN(chains); i++) {
        rc = buf_printf(out, "  chain %s {\n    type nat hook %s priority %d\n", chains[i].name,
                        chains[i].hook, chains[i].priority);
        if (rc == 0)
            rc = ingress_write_guards(table, networks, count, chains[i].side, out);
        if (rc == 0)
            rc = buf_append_str(out, "    fib daddr type local jump published\n  }\n");
    }
    return rc;
}

static void put_lookups(const char *ip, const char *map, struct buf *out)
{
    uint32_t first = 0;

    buf_put_str(out, "  }\n  chain published {\n");
    for (size_t i = 0; i < ARRAY_LEN(range_sizes); first += range_sizes[i++])
        buf_putf(out, "    dnat %s to " SLOT_KEY " offset %" PRIu32 " map @%s\n", ip,
                 range_sizes[i], first, map);
}

/* Adds the ports of one family to the chain "published". */
static int write_family(struct ports *p, const struct id *networks, size_t count)
{
    const char *ip = p->family == IP4_LEN ? "ip" : "ip6";
    const char *map = map_of(p);
    int rc = p->form == INGRESS_MAPS
                 ? buf_printf(p->out, "  map %s {\n    typeof " SLOT_KEY " : %s daddr . th dport\n",
                              map, range_sizes[0], ip)
                 : buf_append_str(p->out, "  chain published {\n");

    if (rc == 0)
        rc = write_ports(p, networks, count);
    if (rc == 0 && p->form == INGRESS_MAPS)
        put_lookups(ip, map, p->out);
    buf_put_str(p->out, "  }\n");
    return rc < 0 ? rc : buf_error(p->out);
}

int ingress_write_host(const struct services_table *table, const struct id *node_id,
                       const struct id *networks, size_t count, enum ingress_form form,
                       struct buf *out)
{
    int rc;

    if (count == 0)
        return buf_append_str(out, INGRESS_CLEAR);
    rc = buf_append_str(out, INGRESS_CLEAR "table inet " INGRESS_TABLE " {\n");
    for (size_t i = 0; rc == 0 && i < ARRAY_LEN(families); i++) {
        struct ports p = {
            .table = table, .node_id = node_id, .out = out, .family = families[i], .form = form
        };

        rc = write_family(&p, networks, count);
    }
    if (rc == 0)
        rc = write_entrances(table, networks, count, out);
    if (rc == 0)
        rc = buf_append_str(out,
                            "  chain source { type nat hook postrouting priority srcnat; }\n"
                            "  chain loopback { type filter hook prerouting priority raw; }\n"
                            "  chain to_host { type filter hook input priority filter; }\n"
                            "  chain through_host { type filter hook forward priority filter; }\n");
    for (size_t i = 0; rc == 0 && i < count; i++)
        rc = write_interface(&networks[i], out);
    return rc < 0 ? rc : buf_append_str(out, "}\n");
}

void ingress_write_contents(const struct services_table *table, const struct id *node_id,
                            const struct id *networks, size_t count, struct nft_batch *b)
{
    for (size_t i = 0; i < ARRAY_LEN(families); i++) {
        struct ports p = { .table = table,
                           .node_id = node_id,
                           .batch = b,
                           .family = families[i],
                           .form = INGRESS_MAPS };

        nft_set_flush(b, map_of(&p));
        (void)write_ports(&p, networks, count); /* the batch keeps the error */
    }
}

static bool is_neighbour(const struct services_table *table, const struct backend *b)
{
    return services_table_takes(table, b) && !ip_is_none(&b->ip6);
}

/* Fills in when there is room given; returns how many there are. */
static size_t each_neighbour(const struct services_table *table, const struct service_net *net,
                             struct ingress_neighbour *out)
{
    struct map_iter it = { 0 };
    size_t n = 0;

    while (net != NULL && map_next(&net->groups, &it)) {
        const struct service_group *g = it.value;

        if (g->port_count == 0)
            continue;
        LIST_EACH (link, &g->backends) {
            const struct backend *b = CONTAINER_OF(link, struct backend, link);

            if (!is_neighbour(table, b))
                continue;
            if (out != NULL) {
                out[n] = (struct ingress_neighbour){ .network_id = net->id, .addr = b->ip6 };
                memcpy(out[n].mac, b->mac, OVERLAY_MAC_LEN);
            }
            n++;
        }
    }
    return n;
}

int ingress_neighbour_cmp(const void *one, const void *other)
{
    const struct ingress_neighbour *a = one, *b = other;
    int by_network = memcmp(&a->network_id, &b->network_id, sizeof(a->network_id));

    return by_network != 0 ? by_network : ip_cmp(&a->addr, &b->addr);
}

int ingress_neighbours(const struct services_table *table, const struct id *networks, size_t count,
                       struct ingress_neighbour **out, size_t *out_count)
{
    struct ingress_neighbour *all;
    size_t n = 0, filled = 0;

    for (size_t i = 0; i < count; i++)
        n += each_neighbour(table, services_table_net(table, &networks[i]), NULL);
    all = calloc(n + 1, sizeof(*all));
    if (all == NULL)
        return -ENOMEM;
    for (size_t i = 0; i < count; i++)
        filled += each_neighbour(table, services_table_net(table, &networks[i]), all + filled);
    qsort(all, n, sizeof(*all), ingress_neighbour_cmp);
    *out = all;
    *out_count = n;
    return 0;
}

int ingress_target_cmp(const void *one, const void *other)
{
    const struct ingress_target *a = one, *b = other;

    if (a->is_barred_tcp != b->is_barred_tcp)
        return a->is_barred_tcp ? 1 : -1;
    return a->port != b->port ? (int)a->port - (int)b->port : ip_cmp(&a->addr, &b->addr);
}

/* Fills in when there is room given; returns how many there are. */
static size_t each_target(const struct services_table *table, const struct service_net *net,
                          struct ingress_target *out)
{
    struct map_iter it = { 0 };
    size_t n = 0;

    while (net != NULL && map_next(&net->groups, &it)) {
        const struct service_group *g = it.value;

        for (size_t i = 0; i < g->port_count; i++) {
            bool is_tcp = g->ports[i].protocol == PROTOCOL_TCP;

            LIST_EACH (link, &g->backends) {
                const struct backend *b = CONTAINER_OF(link, struct backend, link);
                const struct ip_addr *addrs[] = { &b->ip4, &b->ip6 };
                bool is_listed = is_tcp ? backend_is_barred(b)
                                        : services_table_takes(table, b) && !backend_is_barred(b);

                for (size_t k = 0; is_listed && k < ARRAY_LEN(addrs); k++) {
                    if (ip_is_none(addrs[k]) || backend_target(b, &g->ports[i]) == 0)
                        continue;
                    if (out != NULL) {
                        memset(&out[n], 0, sizeof(out[n])); /* it is hashed */
                        out[n].port = g->ports[i].published_port;
                        out[n].addr = *addrs[k];
                        out[n].is_barred_tcp = is_tcp;
                    }
                    n++;
                }
            }
        }
    }
    return n;
}

int ingress_targets(const struct services_table *table, const struct id *networks, size_t count,
                    struct ingress_target **out, size_t *out_count)
{
    struct ingress_target *all;
    size_t n = 0, filled = 0;

    for (size_t i = 0; i < count; i++)
        n += each_target(table, services_table_net(table, &networks[i]), NULL);
    all = calloc(n + 1, sizeof(*all));
    if (all == NULL)
        return -ENOMEM;
    for (size_t i = 0; i < count; i++)
        filled += each_target(table, services_table_net(table, &networks[i]), all + filled);
    qsort(all, n, sizeof(*all), ingress_target_cmp);
    *out = all;
    *out_count = n;
    return 0;
}

/* --- Sandboxes ------------------------------------------------------------------------------- */

static bool is_gateway(const struct backend *b)
{
    return b->gateway && !ip_is_none(&b->ip4);
}

static int write_gateways(const struct services_table *table, const struct id *network,
                          struct buf *out, size_t *written)
{
    const struct service_net *net = services_table_net(table, network);
    struct map_iter it = { 0 };
    int rc = 0;

    while (rc == 0 && net != NULL && map_next(&net->backends, &it)) {
        const struct backend *b = it.value;

        if (!is_gateway(b))
            continue;
        rc = buf_printf(out, "%s\n      %02x:%02x:%02x:%02x:%02x:%02x : 0x%08" PRIx32,
                        (*written)++ == 0 ? "  map gateways {\n    type ether_addr : mark\n"
                                            "    elements = {"
                                          : ",",
                        b->mac[0], b->mac[1], b->mac[2], b->mac[3], b->mac[4], b->mac[5],
                        ingress_mark(&b->ip4));
    }
    return rc;
}

static bool has_gateway(const struct services_table *table, const struct id *network)
{
    const struct service_net *net = services_table_net(table, network);
    struct map_iter it = { 0 };

    while (net != NULL && map_next(&net->backends, &it))
        if (is_gateway(it.value))
            return true;
    return false;
}

int ingress_write_sandbox(const struct services_table *table,
                          const struct ingress_interface *interfaces, size_t count, struct buf *out)
{
    size_t written = 0;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < count; i++)
        rc = write_gateways(table, &interfaces[i].network_id, out, &written);
    if (rc == 0 && written > 0)
        rc = buf_append_str(out, "\n    }\n  }\n"
                                 "  chain arriving_first {\n" /* twice: see write_entrances() */
                                 "    type filter hook prerouting priority -151\n"
                                 "    ct state new ct mark set ether saddr map @gateways\n"
                                 "  }\n"
                                 "  chain arriving {\n"
                                 "    type filter hook prerouting priority mangle\n"
                                 "    ct state new ct mark set ether saddr map @gateways\n"
                                 "    ct direction original ct mark != 0 meta mark set ct mark\n"
                                 "  }\n"
                                 "  chain answers {\n"
                                 "    type route hook output priority mangle\n"
                                 "    ct direction reply ct mark != 0 meta mark set ct mark\n"
                                 "  }\n");
    if (rc == 0 && count > 0)
        rc = buf_append_str(out, "  chain only_gateways {\n"
                                 "    type filter hook input priority filter\n");
    for (size_t i = 0; rc == 0 && i < count; i++)
        rc = buf_printf(out, "    iifname \"%s\" ct direction original ct mark 0 reject\n",
                        interfaces[i].ifname);
    return rc == 0 && count > 0 ? buf_append_str(out, "  }\n") : rc;
}

/* The zone is the end of the gateway's MAC address, a hash: one pair of 65536 shares a zone. */
int ingress_write_zones(const struct ingress_interface *interfaces, size_t count, struct buf *out)
{
    int rc = buf_append_str(out, "table inet shoal_zones {\n"
                                 "  chain arriving {\n"
                                 "    type filter hook prerouting priority raw\n");

    for (size_t i = 0; rc == 0 && i < count; i++)
        rc = buf_printf(out, "    iifname \"%s\" ct original zone set @ll,80,16\n",
                        interfaces[i].ifname);
    return rc < 0 ? rc : buf_append_str(out, "  }\n}\n");
}

/* An unconnected UDP socket answers from whatever address the route to the client suggests, which
 * belongs to no connection. So who asked, and where, is kept for a while; before an answer meets
 * the connections it gets the address that was asked, and the way back. A table of its own, that
 * stays when the others are replaced: what was asked before is answered after. nft 1.0.6 confuses
 * the registers of maps with longer keys than 16 bytes that a rule fills, so IPv6 has the clients in
 * a set and what they asked by their address alone; the way back is the connection's. The chain `asking` runs after NAT, because
 * entrance.h may change the address that was asked. */
int ingress_write_datagrams(const struct services_table *table,
                            const struct ingress_interface *interfaces, size_t count,
                            struct buf *out)
{
    bool has = false;

    for (size_t i = 0; i < count; i++)
        has = has || has_gateway(table, &interfaces[i].network_id);
    if (!has)
        return 0;
    return buf_printf(out,
                      "table inet shoal_datagrams {\n"
                      "  map asked {\n"
                      "    type ipv4_addr . inet_service . inet_service : ipv4_addr\n"
                      "    size %d; flags dynamic,timeout; timeout %ds\n"
                      "  }\n"
                      "  map through {\n"
                      "    type ipv4_addr . inet_service . inet_service : mark\n"
                      "    size %d; flags dynamic,timeout; timeout %ds\n"
                      "  }\n"
                      "  set asked6 {\n"
                      "    type ipv6_addr . inet_service . inet_service\n"
                      "    size %d; flags dynamic,timeout; timeout %ds\n"
                      "  }\n"
                      "  map asked6_at {\n"
                      "    type ipv6_addr : ipv6_addr\n"
                      "    size %d; flags dynamic,timeout; timeout %ds\n"
                      "  }\n"
                      "  chain asking { type filter hook prerouting priority -99; }\n"
                      "  chain answers { type route hook output priority raw; }\n"
                      "}\n"
                      "flush table inet shoal_datagrams\n"
                      "table inet shoal_datagrams {\n"
                      "  chain asking {\n"
                      "    meta l4proto != udp return\n"
                      "    ct direction original ct mark != 0"
                      " update @asked { ip saddr . udp sport . udp dport : ip daddr }"
                      " update @through { ip saddr . udp sport . udp dport : ct mark }\n"
                      "    ct direction original ct mark != 0"
                      " update @asked6 { ip6 saddr . udp sport . udp dport }"
                      " update @asked6_at { ip6 saddr : ip6 daddr }\n"
                      "  }\n"
                      "  chain answers {\n"
                      "    meta mark set ip daddr . udp dport . udp sport map @through"
                      " ip saddr set ip daddr . udp dport . udp sport map @asked\n"
                      "    ip6 daddr . udp dport . udp sport @asked6"
                      " ip6 saddr set ip6 daddr map @asked6_at\n"
                      "  }\n"
                      "}\n",
                      ASKERS_MAX, ASKED_S, ASKERS_MAX, ASKED_S, ASKERS_MAX, ASKED_S, ASKERS_MAX,
                      ASKED_S);
}
