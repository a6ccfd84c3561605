#include "overlaynet/rules/egress.h"

#include <string.h>

#define PORTS4 "ports4"
#define PORTS6 "ports6"
#define BOUND4 "bound4" /* ports of one address */
#define BOUND6 "bound6"
#define LOCAL  "\"" LOCAL_IFNAME_PREFIX "*\""

#define CHAIN(name, hook) "add chain inet " EGRESS_TABLE " " name " { type " hook "; }\n"
/* Of earlier versions, where it had another priority: that cannot be changed. */
#define NO_CHAIN(name)                             \
    "add chain inet " EGRESS_TABLE " " name "\n"   \
    "flush chain inet " EGRESS_TABLE " " name "\n" \
    "delete chain inet " EGRESS_TABLE " " name "\n"

/* Rules are replaced, maps are kept: ports that an earlier run published stay open until the
 * sandboxes are set again. Ports answer at 127.0.0.1, but at ::1 they refuse: the bridge has no
 * route that would let the replies in.
 * Ports are looked up just before Docker's: a service that moves here takes its port along. */
#define CHAINS                                                 \
    CHAIN("postrouting", "nat hook postrouting priority 100")  \
    CHAIN("forward", "filter hook forward priority 0")         \
    CHAIN("others", "filter hook forward priority 0")          \
    CHAIN("from_outside", "nat hook prerouting priority -101") \
    CHAIN("from_here", "nat hook output priority -101")        \
    CHAIN("loopback", "filter hook prerouting priority -300")  \
    NO_CHAIN("prerouting")                                     \
    NO_CHAIN("output")

#define TABLE_HEAD                                                             \
    "add table inet " EGRESS_TABLE "\n"                                        \
    "add map inet " EGRESS_TABLE " " PORTS4                                    \
    " { type inet_proto . inet_service : ipv4_addr . inet_service; }\n"        \
    "add map inet " EGRESS_TABLE " " PORTS6                                    \
    " { type inet_proto . inet_service : ipv6_addr . inet_service; }\n" CHAINS \
    "flush table inet " EGRESS_TABLE "\n"                                      \
    "table inet " EGRESS_TABLE " {\n"

#define TABLE_BODY                                                                    \
    "  chain postrouting {\n"                                                         \
    "    ip saddr %s oifname != " EGRESS_BRIDGE " masquerade\n"                       \
    "    ip6 saddr %s oifname != " EGRESS_BRIDGE " masquerade\n"                      \
    "    ip saddr 127.0.0.0/8 oifname " EGRESS_BRIDGE " masquerade\n"                 \
    "    iifname " EGRESS_BRIDGE " oifname " EGRESS_BRIDGE " masquerade\n"            \
    "  }\n"                                                                           \
    "  chain loopback {\n"                                                            \
    "    iifname " EGRESS_BRIDGE " ip daddr 127.0.0.0/8 drop\n"                       \
    "  }\n"                                                                           \
    "  chain forward {\n"                                                             \
    "    iifname " EGRESS_BRIDGE " tcp flags syn tcp option maxseg size set rt mtu\n" \
    "    oifname " EGRESS_BRIDGE " ct direction reply accept\n"                       \
    "    oifname " EGRESS_BRIDGE " ct status dnat accept\n"                           \
    "    oifname " EGRESS_BRIDGE " drop\n"                                            \
    "  }\n"

#define BOUND_MAPS                                                                  \
    "  map " BOUND4                                                                 \
    " { type ipv4_addr . inet_proto . inet_service : ipv4_addr . inet_service; }\n" \
    "  map " BOUND6                                                                 \
    " { type ipv6_addr . inet_proto . inet_service : ipv6_addr . inet_service; }\n"

/* A port of 127.0.0.1 is not for neighbours that send packets to that address. */
#define BY_PORT " meta l4proto . th dport map @"
#define PORTS(dnat4, dnat6)                                                \
    "  chain from_outside {\n"                                             \
    "    fib daddr type local " dnat4 BY_PORT PORTS4 "\n"                  \
    "    fib daddr type local " dnat6 BY_PORT PORTS6 "\n"                  \
    "    ip daddr != 127.0.0.0/8 " dnat4 " ip daddr ." BY_PORT BOUND4 "\n" \
    "    " dnat6 " ip6 daddr ." BY_PORT BOUND6 "\n"                        \
    "  }\n"                                                                \
    "  chain from_here {\n"                                                \
    "    fib daddr type local " dnat4 BY_PORT PORTS4 "\n"                  \
    "    ip6 daddr != ::1 fib daddr type local " dnat6 BY_PORT PORTS6 "\n" \
    "    " dnat4 " ip daddr ." BY_PORT BOUND4 "\n"                         \
    "    " dnat6 " ip6 daddr ." BY_PORT BOUND6 "\n"                        \
    "  }\n"
#define OLD_DNAT(family) "meta l4proto { tcp, udp, sctp } dnat " family " addr . port to"

/* The host routes nothing from or to a local network, except connections to its published ports. These are
 * masqueraded, and so are the host's own, whose source may be a gateway: the container would answer on the
 * local network, with an address that it may not use there. */
#define LOCAL_NETWORKS                                                               \
    "  chain forward {\n"                                                            \
    "    ct status dnat accept\n"                                                    \
    "    iifname " LOCAL " drop\n"                                                   \
    "    oifname " LOCAL " drop\n"                                                   \
    "  }\n"                                                                          \
    "  chain postrouting {\n"                                                        \
    "    iifname " LOCAL " masquerade\n"                                             \
    "    oifname " EGRESS_BRIDGE " ct status dnat fib saddr type local masquerade\n" \
    "  }\n"

#define PASS(match) "    iifname " match " accept\n    oifname " match " accept\n"

static int write_others(const struct egress_rules *r, struct buf *out)
{
    int rc;

    if (!r->drops_others4 && !r->drops_others6)
        return 0;
    rc = buf_append_str(out, "  chain others {\n" PASS(EGRESS_BRIDGE)
                                 PASS("\"" INGRESS_IFNAME_PREFIX "*\""));
    for (size_t i = 0; rc == 0 && i < r->bridge_count; i++)
        rc = buf_printf(out, "    iifname \"%s\" oifname \"%s\" accept\n", r->bridges[i],
                        r->bridges[i]);
    if (rc == 0 && r->drops_others4)
        rc = buf_append_str(out, "    meta nfproto ipv4 drop\n");
    if (rc == 0 && r->drops_others6)
        rc = buf_append_str(out, "    meta nfproto ipv6 drop\n");
    return rc == 0 ? buf_append_str(out, "  }\n") : rc;
}

int egress_write_table(const struct egress_rules *r, struct buf *out)
{
    char four[IP_PREFIX_TEXT_MAX], six[IP_PREFIX_TEXT_MAX];
    int rc = buf_printf(out, TABLE_HEAD TABLE_BODY, ip_prefix_format(&r->subnet4, four),
                        ip_prefix_format(&r->subnet6, six));

    if (rc == 0)
        rc = buf_append_str(out, r->is_for_old_nft ? PORTS(OLD_DNAT("ip"), OLD_DNAT("ip6"))
                                                   : BOUND_MAPS PORTS("dnat ip to", "dnat ip6 to"));
    if (rc == 0)
        rc = buf_append_str(out, LOCAL_NETWORKS);
    if (rc == 0)
        rc = write_others(r, out);
    return rc == 0 ? buf_append_str(out, "}\n") : rc;
}

/* --- Published ports ------------------------------------------------------------------------- */

static void add_bound_map(struct nft_batch *b, const char *name, uint32_t type, uint32_t len)
{
    nft_set_add(b,
                &(struct nft_set){ .name = name,
                                   .key_type = type << 12 | NFT_TYPE_PROTOCOL << 6 | NFT_TYPE_PORT,
                                   .key_len = len + 8,
                                   .data_type = type << 6 | NFT_TYPE_PORT,
                                   .data_len = len + 4 });
}

void egress_declare_maps(struct nft_batch *b)
{
    nft_table_declare(b);
    add_bound_map(b, BOUND4, NFT_TYPE_IP4, IP4_LEN);
    add_bound_map(b, BOUND6, NFT_TYPE_IP6, IP6_LEN);
}

void egress_flush_ports(struct nft_batch *b)
{
    nft_set_flush(b, PORTS4);
    nft_set_flush(b, PORTS6);
    nft_set_flush(b, BOUND4);
    nft_set_flush(b, BOUND6);
}

/* Parts of a key or value are padded to 4 bytes each. */
void egress_add_port(struct nft_batch *b, const struct overlay_publish *port,
                     const struct ip_addr *addr)
{
    static const char *const maps[2][2] = { { PORTS4, PORTS6 }, { BOUND4, BOUND6 } };
    size_t at = ip_is_unspecified(&port->host_addr) ? 0 : addr->len;
    uint8_t key[IP6_LEN + 8] = { 0 }, to[IP6_LEN + 4] = { 0 };

    if (!ip_is_none(&port->host_addr) && port->host_addr.len != addr->len)
        return;
    memcpy(key, port->host_addr.bytes, at);
    key[at] = port->protocol;
    key[at + 4] = (uint8_t)(port->host_port >> 8);
    key[at + 5] = (uint8_t)port->host_port;
    memcpy(to, addr->bytes, addr->len);
    to[addr->len] = (uint8_t)(port->target_port >> 8);
    to[addr->len + 1] = (uint8_t)port->target_port;
    nft_element_add(b, maps[at > 0][addr->len == IP6_LEN], key, at + 8, to, addr->len + 4u);
}

bool overlay_publish_overlap(const struct overlay_publish *a, const struct overlay_publish *b)
{
    const struct ip_addr *x = &a->host_addr, *y = &b->host_addr;

    if (a->host_port != b->host_port || a->protocol != b->protocol)
        return false;
    if (x->len != y->len)
        return ip_is_none(x) || ip_is_none(y);
    return ip_is_unspecified(x) || ip_is_unspecified(y) || ip_equal(x, y);
}
