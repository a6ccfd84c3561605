/* ICMP errors quote as much of the packet as its sender needs to find the connection: headers and
 * eight bytes. */
#include "overlaynet/wire/error_reply.h"

#include <string.h>

#include "base/byte_order.h"
#include "overlaynet/address/ip.h"

#define PROTO_ICMP4         1
#define ICMP4_UNREACHABLE   3
#define ICMP4_PORT          3
#define ICMP4_TOO_BIG       4
#define ICMP6_UNREACHABLE   1
#define ICMP6_PORT          4
#define ICMP6_TOO_BIG       2
#define ICMP6_INFORMATIONAL 128
#define IP4_HEADER_LEN      20
#define IP6_HEADER_LEN      40
#define TCP_HEADER_LEN      20
#define QUOTED_MAX          64

/* RFC 1122 3.2.2: no error about an error. */
static bool is_error(const uint8_t *frame, const struct frame_view *v)
{
    uint8_t type = v->len > v->l4 ? frame[v->l4] : 0;

    if (v->version == 6)
        return v->protocol == FRAME_PROTO_ICMP6 && type < ICMP6_INFORMATIONAL;
    return v->protocol == PROTO_ICMP4 && (type == 3 || type == 4 || type == 5 || type == 11);
}

/* Ethernet and IP headers from the destination of `frame` to its sender. */
static struct frame_view write_headers(const uint8_t *frame, const struct frame_view *v,
                                       uint8_t protocol, size_t l4_len, uint8_t *out)
{
    const uint8_t *ask = frame + FRAME_ETH_LEN;
    uint8_t *ip = out + FRAME_ETH_LEN;
    struct frame_view reply = { .version = v->version, .protocol = protocol };

    memcpy(out, frame_source(frame), FRAME_MAC_LEN);
    memcpy(out + FRAME_MAC_LEN, frame, FRAME_MAC_LEN);
    memcpy(out + 12, frame + 12, 2);
    reply.l4 = FRAME_ETH_LEN + (v->version == 4 ? IP4_HEADER_LEN : IP6_HEADER_LEN);
    reply.len = reply.l4 + l4_len;
    memset(ip, 0, reply.len - FRAME_ETH_LEN);
    if (v->version == 4) {
        ip[0] = 0x45;
        frame_put16(ip + 2, (unsigned)(IP4_HEADER_LEN + l4_len));
        ip[8] = 64;
        ip[9] = protocol;
        memcpy(ip + 12, ask + 16, IP4_LEN);
        memcpy(ip + 16, ask + 12, IP4_LEN);
        frame_fix_ip_checksum(out, &reply);
    } else {
        ip[0] = 0x60;
        frame_put16(ip + 4, (unsigned)l4_len);
        ip[6] = protocol;
        ip[7] = 64;
        memcpy(ip + 8, ask + 24, IP6_LEN);
        memcpy(ip + 24, ask + 8, IP6_LEN);
    }
    return reply;
}

static size_t write_icmp(const uint8_t *frame, const struct frame_view *v, uint8_t type,
                         uint8_t code, uint32_t mtu, uint8_t *out)
{
    size_t packet = v->len - FRAME_ETH_LEN;
    size_t quoted = v->version == 4 ? MIN(packet, v->l4 - FRAME_ETH_LEN + 8) : packet;
    struct frame_view reply;
    uint8_t *icmp;
    uint64_t sum;

    if (is_error(frame, v))
        return 0;
    quoted = MIN(quoted, QUOTED_MAX);
    reply =
        write_headers(frame, v, v->version == 4 ? PROTO_ICMP4 : FRAME_PROTO_ICMP6, 8 + quoted, out);
    icmp = out + reply.l4;
    icmp[0] = type;
    icmp[1] = code;
    frame_put32(icmp + 4, mtu); /* 16 bits in IPv4, behind two bytes of zero */
    memcpy(icmp + 8, frame + FRAME_ETH_LEN, quoted);
    sum = v->version == 4 ? 0 : frame_pseudo_sum(out, &reply, 8 + quoted);
    frame_put16(icmp + 2, (uint16_t)~frame_fold(frame_sum(sum, icmp, 8 + quoted)));
    return reply.len;
}

static size_t write_reset(const uint8_t *frame, const struct frame_view *v, uint8_t *out)
{
    const uint8_t *ask = frame + v->l4;
    uint32_t taken = (uint32_t)(v->len - v->payload);
    struct frame_view reply;
    uint8_t *tcp;

    if (v->payload == 0 || (ask[13] & FRAME_TCP_RST) != 0)
        return 0;
    reply = write_headers(frame, v, FRAME_PROTO_TCP, TCP_HEADER_LEN, out);
    tcp = out + reply.l4;
    memcpy(tcp, ask + 2, 2);
    memcpy(tcp + 2, ask, 2);
    tcp[12] = TCP_HEADER_LEN / 4 << 4;
    tcp[13] = FRAME_TCP_RST;
    if ((ask[13] & FRAME_TCP_ACK) != 0) {
        memcpy(tcp + 4, ask + 8, 4); /* the number that the sender expects */
    } else {
        taken += (ask[13] & FRAME_TCP_SYN) != 0;
        taken += (ask[13] & FRAME_TCP_FIN) != 0;
        tcp[13] |= FRAME_TCP_ACK;
        frame_put32(tcp + 8, be_get32(ask + 4) + taken);
    }
    frame_put16(tcp + 16, (uint16_t)~frame_fold(frame_sum(
                              frame_pseudo_sum(out, &reply, TCP_HEADER_LEN), tcp, TCP_HEADER_LEN)));
    return reply.len;
}

size_t error_reply_too_big(const uint8_t *frame, const struct frame_view *v, uint32_t mtu,
                           uint8_t out[ERROR_REPLY_LEN_MAX])
{
    if (v->version == 4)
        return write_icmp(frame, v, ICMP4_UNREACHABLE, ICMP4_TOO_BIG, mtu, out);
    return v->version == 6 ? write_icmp(frame, v, ICMP6_TOO_BIG, 0, mtu, out) : 0;
}

size_t error_reply_refused(const uint8_t *frame, const struct frame_view *v,
                           uint8_t out[ERROR_REPLY_LEN_MAX])
{
    if (v->version == 0)
        return 0;
    if (v->protocol == FRAME_PROTO_TCP)
        return write_reset(frame, v, out);
    if (v->version == 4)
        return write_icmp(frame, v, ICMP4_UNREACHABLE, ICMP4_PORT, 0, out);
    return write_icmp(frame, v, ICMP6_UNREACHABLE, ICMP6_PORT, 0, out);
}
