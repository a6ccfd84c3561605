/* chaos/scenario/sites/describe.c - A topology in words. */
#include "chaos/scenario/judge.h"
#include "chaos/scenario/report.h"
#include "chaos/scenario/sites/topology.h"

static void put_blocks(const struct lan *l, struct buf *out)
{
    for (size_t i = 0; i < l->block_count; i++) {
        buf_put_str(out, i == 0 ? "blocks " : " and ");
        if (l->blocks[i].port != 0)
            buf_putf(out, "%u/", l->blocks[i].port);
        buf_put_str(out, lan_protocol_words[l->blocks[i].protocol]);
    }
}

static void put_lan(const struct lan *l, const char *indent, const char *kind, uint64_t nodes,
                    struct buf *out)
{
    static const char *const nats[NAT_COUNT] = { "", ", behind 1:1 NAT", ", behind NAT",
                                                 ", behind NAT with random ports" };
    char subnet[IP_PREFIX_TEXT_MAX], names[160], time[24];

    buf_putf(out, "%s%s%s %s: %s%s", indent, kind, l->name, ip_prefix_format(&l->subnet, subnet),
             nodes == 0 ? "no node" : nodes_text(nodes, names, sizeof(names)), nats[l->nat]);
    if (l->is_advertised)
        buf_put_str(out, ", advertised");
    if (l->mapping != 0)
        buf_putf(out, ", mappings last %s", time_text(l->mapping, time));
    if (l->mtu != 0)
        buf_putf(out, ", MTU %u", (unsigned)l->mtu);
    if (l->path_mtu != 0)
        buf_putf(out, ", path MTU %u", (unsigned)l->path_mtu);
    if (l->delay != 0)
        buf_putf(out, ", %s from the internet", time_text(l->delay, time));
    buf_put_str(out, l->block_count > 0 ? ", " : "");
    put_blocks(l, out);
    buf_put_str(out, "\n");
}

void topology_describe(const struct topology *t, size_t nodes, const char *indent, struct buf *out)
{
    uint64_t outside = (UINT64_C(1) << nodes) - 1;

    if (!t->is_given)
        return;
    for (size_t i = 0; i < t->site_count; i++)
        outside &= ~t->sites[i].nodes;
    put_lan(&t->internet, indent, "", outside, out);
    for (size_t i = 0; i < t->site_count; i++)
        put_lan(&t->sites[i], indent, "site ", t->sites[i].nodes, out);
    for (size_t i = 0; i < t->network_count; i++)
        put_lan(&t->networks[i], indent, "network ", t->networks[i].nodes, out);
}

static void put_obstacles(const struct lan *l, struct buf *out)
{
    char names[160];

    if (lan_is_hidden(l) || (l->nat == NAT_ONE_TO_ONE && l->is_advertised))
        buf_putf(out, "; the advertised address of %s cannot be reached from outside %s",
                 nodes_text(l->nodes, names, sizeof(names)), l->name);
    if (l->block_count > 0)
        buf_putf(out, "; %s ", l->name);
    put_blocks(l, out);
    if (l->path_mtu != 0)
        buf_putf(out, "; the path to %s drops packets above %u bytes", l->name,
                 (unsigned)l->path_mtu);
    if (l->mtu != 0)
        buf_putf(out, "; %s has an MTU of %u", l->name, (unsigned)l->mtu);
}

void topology_obstacles(const struct topology *t, struct buf *out)
{
    if (t->internet.subnet.addr.len == IP6_LEN)
        buf_put_str(out, "; the internet has only IPv6");
    put_obstacles(&t->internet, out);
    for (size_t i = 0; i < t->site_count; i++)
        put_obstacles(&t->sites[i], out);
    for (size_t i = 0; i < t->network_count; i++)
        put_obstacles(&t->networks[i], out);
}
