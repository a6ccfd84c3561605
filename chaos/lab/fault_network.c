/* chaos/lab/fault_network.c - Partitions: rules in the nodes' own network namespaces.
 *
 * The node of the order drops what goes to its peers and comes from them. It cannot tell a peer behind
 * NAT from that peer's neighbours, so such a peer has the rules instead. */
#include <stdio.h>

#include "base/err.h"
#include "chaos/lab/guard.h"
#include "chaos/lab/machine.h"
#include "chaos/lab/sites/wiring.h"

static bool is_hidden_from(const struct guard *g, size_t node, size_t viewer)
{
    const struct lan *site = topology_site_of(&g->config->topology, node);

    return lan_is_hidden(site) && (site->nodes >> viewer & 1) == 0;
}

struct rules {
    struct buf text;
    uint32_t id;
    bool to, from; /* which packets are dropped */
    int tcp, udp;  /* only those of these ports; both 0: all */
};

static void put_drops(struct rules *r, struct ip_prefix range, const char *match)
{
    const char *ip = range.addr.len == IP6_LEN ? "ip6" : "ip";
    char text[IP_PREFIX_TEXT_MAX];

    (void)ip_prefix_format(&range, text);
    if (r->to)
        buf_putf(&r->text, "add rule inet chaos_%u out %s daddr %s %s drop\n", r->id, ip, text,
                 match);
    if (r->from)
        buf_putf(&r->text, "add rule inet chaos_%u in %s saddr %s %s drop\n", r->id, ip, text,
                 match);
}

static void put_port(struct rules *r, struct ip_prefix range, const char *protocol, int port)
{
    static const char *const ends[] = { "sport", "dport" };
    char match[32];

    for (size_t i = 0; i < ARRAY_LEN(ends) && port != 0; i++) {
        (void)snprintf(match, sizeof(match), "%s %s %d", protocol, ends[i], port);
        put_drops(r, range, match);
    }
}

static void put_range(struct rules *r, struct ip_prefix range)
{
    if (r->tcp == 0 && r->udp == 0)
        put_drops(r, range, "");
    put_port(r, range, "tcp", r->tcp);
    put_port(r, range, "udp", r->udp);
}

static void put_address(struct rules *r, struct ip_addr address)
{
    if (!ip_is_none(&address))
        put_range(r, (struct ip_prefix){ address, (uint8_t)(address.len * 8) });
}

static void put_node(struct rules *r, const struct keeper_config *c, size_t node)
{
    const struct lan *site = topology_site_of(&c->topology, node);
    const struct lan *network = topology_network_of(&c->topology, node);
    struct ip_addr address = { 0 };

    IGNORE(ip_parse(slice_of_str(c->addresses[node]), &address)); /* it may have none */
    put_address(r, address);
    if (site != NULL && site->nat == NAT_ONE_TO_ONE)
        put_address(r, lan_address(site, node));
    if (network != NULL)
        put_address(r, lan_address(network, node));
}

static void put_cut(struct rules *r, const struct guard *g, size_t at)
{
    const struct topology *t = &g->config->topology;
    size_t own = g->order->node;
    bool both_ways = g->order->options[OPTION_ONE_WAY] == 0;

    r->tcp = (int)g->order->options[OPTION_TCP];
    r->udp = (int)g->order->options[OPTION_UDP];
    r->to = at == own || both_ways;
    r->from = at != own || both_ways;
    buf_putf(&r->text,
             "table inet chaos_%u {\n"
             " chain out { type filter hook postrouting priority 450; }\n"
             " chain in { type filter hook prerouting priority -450; }\n"
             "}\n",
             r->id);
    for (size_t i = 0; at == own && i < g->config->nodes; i++)
        if (g->order->peers >> i & 1)
            put_node(r, g->config, i);
    if (at != own)
        put_node(r, g->config, own);
    if (at != own && is_hidden_from(g, own, at)) /* neither can name the other */
        put_range(r, gateway_range(t, topology_site_of(t, own)));
}

/* In the network namespace of node `at`.  -ESRCH: it has no power, and so no rules */
static int set_rules(struct guard *g, size_t at, bool is_cut)
{
    struct rules r = { .id = g->order->id };

    if (machine_enter_network(g->machines[at].process_one) < 0)
        return -ESRCH;
    buf_init(&r.text, RULES_MAX);
    if (is_cut)
        put_cut(&r, g, at);
    else /* declared first, so that deleting it is right whether or not it is there */
        buf_putf(&r.text, "table inet chaos_%u {}\ndelete table inet chaos_%u\n", r.id, r.id);
    return rules_load(&r.text, &g->why);
}

static int set_cut(struct guard *g, bool is_cut)
{
    size_t own = g->order->node;
    int rc = set_rules(g, own, is_cut);

    if (rc == -ESRCH && is_cut)
        return errmsg_set(&g->why, rc, "the node has no power");
    for (size_t i = 0; i < g->config->nodes && (rc == 0 || rc == -ESRCH); i++)
        if (g->order->peers >> i & 1 && is_hidden_from(g, i, own))
            rc = set_rules(g, i, is_cut);
    return rc == -ESRCH ? 0 : rc;
}

static int cut_begin(struct guard *g)
{
    return set_cut(g, true);
}

static void cut_hold(struct guard *g)
{
    mono_ns turn = (mono_ns)g->order->options[OPTION_FLAP];
    bool is_cut = true;

    while (turn > 0 && guard_wait(g, turn)) {
        is_cut = !is_cut;
        if (set_cut(g, is_cut) < 0)
            return;
    }
}

static int cut_end(struct guard *g)
{
    return set_cut(g, false);
}

const struct fault_work work_cut = { .begin = cut_begin, .hold = cut_hold, .end = cut_end };
