/* chaos/lab/sites/rules.c - What gateways translate, and what firewalls between the hosts drop. */
#include <stdio.h>

#include "base/sys/file.h"
#include "chaos/lab/sites/wiring.h"
#include "overlaynet/kernel/netns.h"
#include "overlaynet/kernel/nft.h"

int rules_load(struct buf *text, struct errmsg *why)
{
    int rc;

    buf_put_byte(text, 0);
    rc = buf_error(text);
    if (rc < 0)
        rc = errmsg_system(why, rc, "cannot write rules");
    else if ((rc = nft_load((const char *)text->ptr, why)) < 0)
        rc = errmsg_prefix(why, rc, "nft");
    buf_deinit(text);
    return rc;
}

/* --- Blocks are at the ports of bridges, where no host can see them */

static void put_block(struct buf *out, const char *side, struct link_name port,
                      const struct lan_block *b)
{
    const char *protocol = lan_protocol_words[b->protocol];

    buf_putf(out, "%s \"%s\" ", side, port.text);
    if (b->port != 0)
        buf_putf(out, "%s dport %u drop\n", protocol, b->port);
    else
        buf_putf(out, "meta l4proto %s drop\n", protocol);
    if (b->protocol == BLOCK_ICMP) /* errors and echoes; IPv6 finds its neighbours by the others */
        buf_putf(out, "%s \"%s\" icmpv6 type 1-129 drop\n", side, port.text);
}

static void put_blocks(struct buf *out, struct link_name port, const struct lan *l)
{
    for (size_t i = 0; l != NULL && i < l->block_count; i++) {
        put_block(out, "iifname", port, &l->blocks[i]);
        put_block(out, "oifname", port, &l->blocks[i]);
    }
}

int rules_of_bridges(const struct keeper_config *c, struct errmsg *why)
{
    const struct topology *t = &c->topology;
    struct buf text;
    size_t empty;

    buf_init(&text, RULES_MAX);
    buf_put_str(&text, "table bridge lab { chain blocks { type filter hook forward priority 0;\n");
    empty = text.len;
    for (size_t i = 0; i < c->nodes + 1 + t->site_count; i++) {
        if (topology_site_of(t, i) == NULL)
            put_blocks(&text, link_name('p', i), &t->internet);
        put_blocks(&text, link_name('p', i), site_of_gateway(c, i));
        put_blocks(&text, link_name('q', i), topology_network_of(t, i));
    }
    if (text.len == empty && buf_error(&text) == 0) { /* then the kernel need not filter bridges */
        buf_deinit(&text);
        return 0;
    }
    buf_put_str(&text, "}\n}\n");
    return rules_load(&text, why);
}

/* --- Gateways */

/* As a cloud's public address, which also works from inside the site. */
static void put_one_to_one(struct buf *out, const char *ip, struct ip_addr inner,
                           struct ip_addr outer)
{
    char in[IP_TEXT_MAX], public[IP_TEXT_MAX];

    (void)ip_format(&inner, in);
    (void)ip_format(&outer, public);
    buf_putf(out, "add rule %s lab before %s daddr %s dnat to %s\n", ip, ip, public, in);
    buf_putf(out, "add rule %s lab after %s saddr %s snat to %s\n", ip, ip, in, public);
}

/* What nobody asked for is dropped before it is tracked: otherwise it would take the port that a
 * node inside is about to use. */
static void put_masquerade(struct buf *out, const char *ip, const struct keeper_config *c,
                           const struct lan *site, unsigned moves)
{
    struct ip_addr outer = gateway_address(&c->topology, site, moves);
    struct ip_addr clients = topology_address(&c->topology, c->nodes);
    char text[IP_TEXT_MAX];

    buf_putf(out, "add rule %s lab after oifname eth0 snat to %s%s\n", ip, ip_format(&outer, text),
             site->nat == NAT_RANDOM ? " fully-random" : "");
    buf_putf(out, "add rule %s lab own iifname eth0 ct state new drop\n", ip);
    buf_putf(out, "add rule %s lab through iifname eth0 %s saddr != %s ct state new drop\n", ip, ip,
             ip_format(&clients, text));
}

static int set_mapping_time(mono_ns time, struct errmsg *why)
{
    static const char *const names[] = { "udp_timeout", "udp_timeout_stream",
                                         "tcp_timeout_established" };
    char seconds[24];
    int rc = 0;

    (void)snprintf(seconds, sizeof(seconds), "%u", (unsigned)(time / NS_PER_S));
    for (size_t i = 0; i < ARRAY_LEN(names) && rc == 0; i++)
        rc = netns_sysctl(path_of("netfilter/nf_conntrack_%s", names[i]).text, seconds);
    /* Or the next packet from inside would bring a forgotten connection back. */
    if (rc == 0)
        rc = netns_sysctl("netfilter/nf_conntrack_tcp_loose", "0");
    return rc < 0 ? errmsg_system(why, rc, "cannot set how long mappings last") : 0;
}

int rules_of_gateway(const struct keeper_config *c, const struct lan *site, unsigned moves,
                     struct errmsg *why)
{
    const char *ip = site->subnet.addr.len == IP6_LEN ? "ip6" : "ip";
    struct buf text;
    int rc;

    if (site->nat == NAT_NONE)
        return 0;
    buf_init(&text, RULES_MAX);
    buf_putf(&text,
             "table %s lab {\n"
             " chain before { type nat hook prerouting priority -100; }\n"
             " chain after { type nat hook postrouting priority 100; }\n"
             " chain own { type filter hook input priority 0; }\n"
             " chain through { type filter hook forward priority 0; ct state invalid drop; }\n"
             "}\n",
             ip);
    if (lan_is_hidden(site))
        put_masquerade(&text, ip, c, site, moves);
    for (size_t i = 0; site->nat == NAT_ONE_TO_ONE && i < c->nodes; i++)
        if (site->nodes >> i & 1)
            put_one_to_one(&text, ip, lan_address(site, i), topology_address(&c->topology, i));
    rc = rules_load(&text, why);
    return rc == 0 && site->mapping != 0 ? set_mapping_time(site->mapping, why) : rc;
}
