/* Octets in, fields out. Anything that is not exactly ours is refused here. */
#include "overlaynet/wire/packet.h"

#include "base/byte_order.h"
#include "base/err.h"

#define VXLAN_I_BIT 0x08

void packet_header_write(const struct packet_header *h, uint8_t out[PACKET_HEADER_LEN])
{
    out[0] = VXLAN_I_BIT;
    out[1] = (uint8_t)(PACKET_VERSION << 4 | h->type);
    be_put(out + 2, h->session, 2);
    be_put(out + 4, h->vni, 3);
    out[7] = h->flags;
    be_put(out + 8, h->counter, PACKET_NUMBER_LEN);
}

int packet_header_read(const uint8_t *packet, size_t len, struct packet_header *out)
{
    struct packet_header h;
    uint8_t type;

    if (len < PACKET_OVERHEAD || packet[0] != VXLAN_I_BIT || packet[1] >> 4 != PACKET_VERSION)
        return ERR_MALFORMED;
    type = packet[1] & 0x0f;
    if (type < PACKET_DATA || type > PACKET_RELAYED || (packet[7] & ~PACKET_FLAGS_KNOWN) != 0)
        return ERR_MALFORMED;
    h = (struct packet_header){
        .type = (enum packet_type)type,
        .session = be_get16(packet + 2),
        .vni = (uint32_t)packet[4] << 16 | (uint32_t)packet[5] << 8 | packet[6],
        .flags = packet[7],
        .counter = be_get(packet + 8, PACKET_NUMBER_LEN),
    };
    /* The thread number for control marks control packets and no others: each has its own counters. */
    if ((h.type == PACKET_CONTROL) != ((h.session & PACKET_THREAD_MASK) == PACKET_THREAD_CONTROL) &&
        (h.type == PACKET_CONTROL || h.type == PACKET_DATA))
        return ERR_MALFORMED;
    if (h.type != PACKET_DATA && (h.vni != 0 || h.flags != 0))
        return ERR_MALFORMED;
    *out = h;
    return 0;
}

int packet_inner_read(const struct packet_header *outer, const uint8_t *packet, size_t len,
                      struct packet_header *out, size_t *out_at)
{
    size_t at = outer->type == PACKET_RELAY ? PACKET_RELAY_LEN : PACKET_HEADER_LEN;

    if (len < at || packet_header_read(packet + at, len - at, out) < 0 ||
        out->type >= PACKET_RELAY || (outer->type == PACKET_RELAYED && out->type == PACKET_DATA))
        return ERR_MALFORMED;
    *out_at = at;
    return 0;
}

void packet_control_write(const struct packet_control *c, uint8_t out[PACKET_CONTROL_LEN])
{
    out[0] = (uint8_t)c->kind;
    out[1] = 0;
    be_put(out + 2, c->size, 2);
}

int packet_control_read(const uint8_t *bytes, size_t len, struct packet_control *out)
{
    struct packet_control c;

    if (len < PACKET_CONTROL_LEN || bytes[0] < PACKET_KEEPALIVE || bytes[0] > PACKET_MESSAGE ||
        bytes[1] != 0)
        return ERR_MALFORMED;
    c.kind = (enum packet_control_kind)bytes[0];
    c.size = be_get16(bytes + 2);
    if (c.kind == PACKET_PROBE ? c.size != len + PACKET_OVERHEAD
                               : (c.kind >= PACKET_PATH) != (len > PACKET_CONTROL_LEN))
        return ERR_MALFORMED;
    *out = c;
    return 0;
}
