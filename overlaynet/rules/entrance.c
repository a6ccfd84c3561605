/* The table, as nft(8) would list it:
 *
 *     chain entering { type nat hook prerouting priority 100;
 *       iifname egress0 meta l4proto . th dport @host_ports jump leading
 *       iifname INGRESS meta l4proto . th dport @ingress_ports jump leading
 *     }
 *     chain leading { SOCKET EXISTS accept; dnat ip to OWN4; dnat ip6 to OWN6 }
 *     chain arrived { type filter hook input priority filter;
 *       meta l4proto udp, and the same two conditions: jump checking
 *     }
 *     chain checking { SOCKET EXISTS accept; reject }
 *
 * The priority lets the container's own NAT rules come first.
 *
 * A UDP flow keeps its translation while packets come. If it began before the server had started, and the server then
 * listened on all addresses, its replies would have the wrong source for as long. So `arrived` refuses a datagram
 * that finds no socket at the new destination either, before the kernel records its flow. */
#include "overlaynet/rules/entrance.h"

#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <string.h>

#include "overlaynet/rules/interfaces.h"

#define PROTOCOL_TCP 6
#define PROTOCOL_UDP 17
#define NAT_PRIORITY 100

/* --- The table ------------------------------------------------------------------------------- */

static const char *set_name(bool is_host_mode)
{
    return is_host_mode ? "host_ports" : "ingress_ports";
}

static void add_set(const struct entrance *e, bool is_host_mode, struct nft_batch *b)
{
    nft_set_add(b, &(struct nft_set){ .name = set_name(is_host_mode),
                                      .key_type = NFT_TYPE_PROTOCOL << 6 | NFT_TYPE_PORT,
                                      .key_len = 8 });
    for (size_t i = 0; i < e->port_count; i++) {
        const struct overlay_open_port *p = &e->ports[i];
        const uint8_t key[8] = { p->protocol, [4] = (uint8_t)(p->port >> 8), (uint8_t)p->port };

        if (p->is_host_mode == is_host_mode)
            nft_element_add(b, set_name(is_host_mode), key, sizeof(key), NULL, 0);
    }
}

/* Ends the present rule with a jump for the packets that come through a published port of that mode. */
static void jump_if_published(const struct entrance *e, bool is_host_mode, const char *to,
                              struct nft_batch *b)
{
    const char *ifname = is_host_mode ? UPLINK_IFNAME : e->ingress;

    nft_meta(b, NFT_META_IIFNAME, NFT_REG_1);
    nft_need_equal(b, NFT_REG_1, ifname, strlen(ifname) + 1);
    nft_meta(b, NFT_META_L4PROTO, NFT_REG32_00);
    nft_payload(b, NFT_PAYLOAD_TRANSPORT_HEADER, 2, 2, NFT_REG32_01);
    nft_lookup(b, set_name(is_host_mode), NFT_REG32_00, 0);
    nft_verdict(b, NFT_JUMP, to);
    nft_rule_end(b);
}

static void begin_chain_for_strays(const char *name, struct nft_batch *b)
{
    nft_chain_declare(b, name);
    nft_rule_begin(b, name);
    nft_need_socket(b);
    nft_verdict(b, NF_ACCEPT, NULL);
    nft_rule_end(b);
}

static void lead_to(const struct ip_addr *addr, uint8_t family, struct nft_batch *b)
{
    if (ip_is_none(addr))
        return;
    nft_rule_begin(b, "leading");
    nft_need_meta(b, NFT_META_NFPROTO, family);
    nft_immediate(b, addr->bytes, addr->len, NFT_REG_1);
    nft_dnat(b, family, NFT_REG_1, 0);
    nft_rule_end(b);
}

static void refuse_stray_datagrams(const struct entrance *e, struct nft_batch *b)
{
    begin_chain_for_strays("checking", b);
    nft_rule_begin(b, "checking");
    nft_reject(b, NFT_REJECT_ICMPX_UNREACH, NFT_REJECT_ICMPX_PORT_UNREACH);
    nft_rule_end(b);
    nft_chain_add(b, "arrived", "filter", NF_INET_LOCAL_IN, 0);
    for (int is_host_mode = 0; is_host_mode < 2; is_host_mode++) {
        nft_rule_begin(b, "arrived");
        nft_need_meta(b, NFT_META_L4PROTO, PROTOCOL_UDP);
        jump_if_published(e, is_host_mode, "checking", b);
    }
}

void entrance_write_table(const struct entrance *e, struct nft_batch *b)
{
    bool has_udp = false;

    nft_table_add(b);
    begin_chain_for_strays("leading", b);
    lead_to(&e->own4, NFPROTO_IPV4, b);
    lead_to(&e->own6, NFPROTO_IPV6, b);
    nft_chain_add(b, "entering", "nat", NF_INET_PRE_ROUTING, NAT_PRIORITY);
    for (int is_host_mode = 0; is_host_mode < 2; is_host_mode++) {
        add_set(e, is_host_mode, b);
        nft_rule_begin(b, "entering");
        jump_if_published(e, is_host_mode, "leading", b);
    }
    for (size_t i = 0; i < e->port_count; i++)
        has_udp = has_udp || e->ports[i].protocol == PROTOCOL_UDP;
    if (has_udp)
        refuse_stray_datagrams(e, b);
}

/* --- Listeners ------------------------------------------------------------------------------- */

static bool is_resolver(const struct ip_addr *a)
{
    static const struct ip_addr resolver = { .len = IP4_LEN, .bytes = { 127, 0, 0, 11 } };

    return ip_equal(a, &resolver);
}

enum entrance_verdict entrance_check(const struct entrance *e,
                                     const struct overlay_listeners *found, uint16_t *port,
                                     const struct overlay_listener **listener)
{
    struct overlay_port_set published = { 0 }, reachable = { 0 };
    const struct overlay_listener *other = NULL;
    bool is_served = false;

    *port = 0;
    for (size_t i = 0; i < e->port_count; i++) {
        if (e->ports[i].protocol != PROTOCOL_TCP)
            continue;
        overlay_port_set_add(&published, e->ports[i].port);
        *port = *port != 0 ? *port : e->ports[i].port;
    }
    for (size_t i = 0; i < found->all.count; i++)
        if (!ip_is_loopback(&found->all.items[i].addr))
            overlay_port_set_add(&reachable, found->all.items[i].port);
    for (size_t i = 0; i < found->all.count; i++) {
        const struct overlay_listener *l = &found->all.items[i];

        if (is_resolver(&l->addr))
            continue;
        if (!overlay_port_set_has(&published, l->port)) {
            /* A socket on loopback is the less likely one to be meant for clients. */
            other = other == NULL || ip_is_loopback(&other->addr) ? l : other;
        } else if (overlay_port_set_has(&reachable, l->port)) {
            is_served = true;
        } else {
            *port = l->port;
            *listener = l;
            return ENTRANCE_LOOPBACK;
        }
    }
    /* Images often publish a port that their configuration does not use, such as 443 beside 80. */
    if (is_served || *port == 0)
        return ENTRANCE_SERVED;
    *listener = other;
    return other == NULL ? ENTRANCE_UNDECIDED : ENTRANCE_OTHER_PORT;
}
