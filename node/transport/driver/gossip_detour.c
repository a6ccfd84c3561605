/* node/transport/driver/gossip_detour.c - Wraps and unwraps gossip packets that take another route than
 * UDP. */
#include "node/transport/driver/gossip_detour.h"

#include <string.h>

#include "base/check.h"
#include "base/err.h"

size_t detour_write(const struct detour_message *m, uint8_t out[DETOUR_LEN_MAX])
{
    out[0] = (uint8_t)m->kind;
    if (m->kind == DETOUR_NEEDLESS)
        return 1;
    CHECK(m->packet.len > 0 && m->packet.len <= GOSSIP_PACKET_LEN_MAX);
    out[1] = m->from.len;
    memcpy(out + 2, m->from.bytes, m->from.len);
    memcpy(out + 2 + m->from.len, m->packet.ptr, m->packet.len);
    return 2 + m->from.len + m->packet.len;
}

int detour_read(struct slice bytes, struct detour_message *out)
{
    const uint8_t *b = bytes.ptr;
    size_t head;

    *out = (struct detour_message){ .kind = DETOUR_NEEDLESS };
    if (bytes.len == 1 && b[0] == DETOUR_NEEDLESS)
        return 0;
    if (bytes.len < 2 || (b[0] != DETOUR_PACKET && b[0] != DETOUR_DOUBTING) ||
        (b[1] != 4 + 2 && b[1] != 16 + 2))
        return ERR_MALFORMED;
    head = 2 + (size_t)b[1];
    if (bytes.len <= head || bytes.len - head > GOSSIP_PACKET_LEN_MAX)
        return ERR_MALFORMED;
    out->kind = (enum detour_kind)b[0];
    out->from.len = b[1];
    memcpy(out->from.bytes, b + 2, b[1]);
    out->packet = slice_of(b + head, bytes.len - head);
    return 0;
}
