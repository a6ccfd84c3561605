/* The reply goes to the requester alone, as if the owner had sent it. */
#include "overlaynet/wire/neigh.h"

#include <string.h>

#include "base/byte_order.h"

#define ARP_REQUEST               1
#define ARP_REPLY                 2
#define SOLICIT                   135
#define ADVERT                    136
#define ICMP_AT                   (FRAME_ETH_LEN + 40)
#define ADVERT_OVERRIDE           0x20
#define ADVERT_SOLICITED_OVERRIDE 0x60

struct ip_addr neigh_question(const uint8_t *frame, const struct frame_view *v)
{
    struct ip_addr a = { 0 };

    if (v->type == FRAME_TYPE_ARP && frame[FRAME_ETH_LEN + 7] == ARP_REQUEST) {
        a.len = IP4_LEN;
        memcpy(a.bytes, frame + FRAME_ETH_LEN + 24, IP4_LEN);
    } else if (v->version == 6 && frame[v->l4] == SOLICIT) {
        a.len = IP6_LEN;
        memcpy(a.bytes, frame + v->l4 + 8, IP6_LEN);
    }
    return a;
}

/* Who is told, and what. */
struct neigh_fact {
    const uint8_t *to_mac, *to_ip; /* of the one who is told */
    const uint8_t *mac, *ip;       /* the address is at this MAC */
};

static size_t write_arp(const struct neigh_fact *f, uint8_t *out)
{
    static const uint8_t fixed[] = { 0, 1, 8, 0, FRAME_MAC_LEN, IP4_LEN, 0, ARP_REPLY };
    uint8_t *arp = out + FRAME_ETH_LEN;

    frame_put16(out + 12, FRAME_TYPE_ARP);
    memcpy(arp, fixed, sizeof(fixed));
    memcpy(arp + 8, f->mac, FRAME_MAC_LEN);
    memcpy(arp + 14, f->ip, IP4_LEN);
    memcpy(arp + 18, f->to_mac, FRAME_MAC_LEN);
    memcpy(arp + 24, f->to_ip, IP4_LEN);
    return FRAME_ETH_LEN + 28;
}

/* Sets the length and the checksum. */
static size_t finish_icmp(uint8_t *frame, uint16_t len)
{
    const struct frame_view view = { .version = 6, .protocol = FRAME_PROTO_ICMP6 };
    uint8_t *icmp = frame + ICMP_AT;

    frame_put16(frame + FRAME_ETH_LEN + 4, len);
    frame_put16(icmp + 2, 0);
    frame_put16(icmp + 2,
                (uint16_t)~frame_fold(frame_sum(frame_pseudo_sum(frame, &view, len), icmp, len)));
    return (size_t)ICMP_AT + len;
}

static size_t write_advertisement(const struct neigh_fact *f, uint8_t *out)
{
    uint8_t *ip = out + FRAME_ETH_LEN, *icmp = ip + 40;

    frame_put16(out + 12, FRAME_TYPE_IP6);
    memset(ip, 0, 72);
    ip[0] = 0x60;
    ip[6] = FRAME_PROTO_ICMP6;
    ip[7] = 255; /* RFC 4861 7.1.2: proves that no router passed it on */
    memcpy(ip + 8, f->ip, IP6_LEN);
    memcpy(ip + 24, f->to_ip, IP6_LEN);
    icmp[0] = ADVERT;
    icmp[4] = ADVERT_SOLICITED_OVERRIDE;
    memcpy(icmp + 8, f->ip, IP6_LEN);
    icmp[24] = 2; /* target link-layer address, one unit of eight bytes */
    icmp[25] = 1;
    memcpy(icmp + 26, f->mac, FRAME_MAC_LEN);
    return finish_icmp(out, 32);
}

static size_t write_fact(const struct neigh_fact *f, bool is_ip6, uint8_t *out)
{
    memcpy(out, f->to_mac, FRAME_MAC_LEN);
    memcpy(out + FRAME_MAC_LEN, f->mac, FRAME_MAC_LEN);
    return is_ip6 ? write_advertisement(f, out) : write_arp(f, out);
}

size_t neigh_answer(const uint8_t *frame, const struct frame_view *v,
                    const uint8_t mac[FRAME_MAC_LEN], uint8_t out[NEIGH_REPLY_LEN_MAX])
{
    const uint8_t *ask = frame + FRAME_ETH_LEN;
    bool is_ip6 = v->type != FRAME_TYPE_ARP;
    struct neigh_fact f = { .to_mac = frame_source(frame),
                            .to_ip = is_ip6 ? ask + 8 : ask + 14,
                            .mac = mac,
                            .ip = is_ip6 ? frame + v->l4 + 8 : ask + 24 };

    return write_fact(&f, is_ip6, out);
}

size_t neigh_correct(const uint8_t *frame, const struct frame_view *v,
                     const uint8_t mac[FRAME_MAC_LEN], uint8_t out[NEIGH_REPLY_LEN_MAX])
{
    const uint8_t *ip = frame + FRAME_ETH_LEN;
    bool is_ip6 = v->version == 6;
    struct neigh_fact f = { .to_mac = frame_source(frame),
                            .to_ip = is_ip6 ? ip + 8 : ip + 12,
                            .mac = mac,
                            .ip = is_ip6 ? ip + 24 : ip + 16 };

    return write_fact(&f, is_ip6, out);
}

/* --- On the host's LAN */

static size_t write_arp_request(const uint8_t *from, const struct ip_addr *a, const uint8_t *mac,
                                uint8_t *out)
{
    static const uint8_t unknown[FRAME_MAC_LEN];
    size_t len =
        write_fact(&(struct neigh_fact){ unknown, a->bytes, mac, from }, /*is_ip6=*/false, out);

    memset(out, 0xff, FRAME_MAC_LEN);
    out[FRAME_ETH_LEN + 7] = ARP_REQUEST;
    return len;
}

static void write_to_group(const uint8_t group[IP6_LEN], const struct ip_addr *a,
                           const uint8_t *mac, uint8_t *out)
{
    const uint8_t to_mac[] = { 0x33, 0x33, group[12], group[13], group[14], group[15] };

    (void)write_fact(&(struct neigh_fact){ to_mac, group, mac, a->bytes }, /*is_ip6=*/true, out);
}

size_t neigh_announce(const struct ip_addr *a, const uint8_t mac[FRAME_MAC_LEN],
                      uint8_t out[NEIGH_REPLY_LEN_MAX])
{
    static const uint8_t all_nodes[IP6_LEN] = { 0xff, 2, [15] = 1 };

    if (a->len == IP4_LEN)
        return write_arp_request(a->bytes, a, mac, out);
    write_to_group(all_nodes, a, mac, out);
    out[ICMP_AT + 4] = ADVERT_OVERRIDE;
    return finish_icmp(out, 32);
}

size_t neigh_probe(const struct ip_addr *a, const uint8_t mac[FRAME_MAC_LEN],
                   uint8_t out[NEIGH_REPLY_LEN_MAX])
{
    const uint8_t solicited[IP6_LEN] = { 0xff,         2,           [11] = 1, 0xff, a->bytes[13],
                                         a->bytes[14], a->bytes[15] };

    if (a->len == IP4_LEN)
        return write_arp_request((const uint8_t[IP4_LEN]){ 0 }, a, mac, out);
    write_to_group(solicited, a, mac, out);
    memset(out + FRAME_ETH_LEN + 8, 0, IP6_LEN);
    out[ICMP_AT] = SOLICIT;
    out[ICMP_AT + 4] = 0;
    return finish_icmp(out, 24);
}

enum neigh_claim neigh_claim_of(struct slice frame, const struct ip_addr *a)
{
    const uint8_t *at = frame.ptr;

    if (a->len == IP4_LEN && frame.len >= FRAME_ETH_LEN + 28 &&
        be_get16(at + 12) == FRAME_TYPE_ARP &&
        memcmp(at + FRAME_ETH_LEN + 14, a->bytes, IP4_LEN) == 0)
        return memcmp(at + FRAME_ETH_LEN + 24, a->bytes, IP4_LEN) == 0 ? NEIGH_ANNOUNCEMENT
                                                                       : NEIGH_USE;
    if (a->len == IP6_LEN && frame.len >= ICMP_AT + 24 && be_get16(at + 12) == FRAME_TYPE_IP6 &&
        at[FRAME_ETH_LEN + 6] == FRAME_PROTO_ICMP6 && at[FRAME_ETH_LEN + 7] == 255 &&
        at[ICMP_AT] == ADVERT && memcmp(at + ICMP_AT + 8, a->bytes, IP6_LEN) == 0)
        return at[FRAME_ETH_LEN + 24] == 0xff ? NEIGH_ANNOUNCEMENT : NEIGH_USE;
    return NEIGH_NO_CLAIM;
}
