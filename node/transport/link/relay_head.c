/* node/transport/link/relay_head.c - Encodes and decodes the head that names the far node of relayed
 * traffic. */
#include "node/transport/link/relay_head.h"

#include <string.h>

#include "base/err.h"

size_t relay_head_write(const struct relay_head *h, uint8_t out[RELAY_HEAD_LEN_MAX])
{
    struct slice id = id_slice(&h->node);

    out[0] = (uint8_t)h->hop;
    out[1] = (uint8_t)id.len;
    memcpy(out + 2, id.ptr, id.len);
    return 2 + id.len;
}

int relay_head_read(struct slice bytes, struct relay_head *out, struct slice *rest)
{
    const uint8_t *b = bytes.ptr;

    if (bytes.len < 2 || (b[0] != RELAY_TO && b[0] != RELAY_FROM) || bytes.len - 2 < b[1] ||
        id_parse(slice_of(b + 2, b[1]), &out->node) < 0)
        return ERR_MALFORMED;
    out->hop = (enum relay_hop)b[0];
    *rest = slice_of(b + 2 + b[1], bytes.len - 2 - b[1]);
    return 0;
}
