#include "overlaynet/path/path_message.h"

#include <string.h>

#include "base/check.h"
#include "base/err.h"

bool path_address_equal(const struct path_address *a, const struct path_address *b)
{
    return a->is_link_port == b->is_link_port && a->at.port == b->at.port &&
           ip_equal(&a->at.addr, &b->at.addr);
}

size_t path_message_write(const struct path_message *m, uint8_t out[PATH_MESSAGE_LEN_MAX])
{
    size_t len = PATH_MESSAGE_HEAD_LEN;

    CHECK(m->address_count <= PATH_ADDRESSES_MAX);
    out[0] = (uint8_t)m->kind;
    out[1] = m->is_steady;
    out[2] = m->slot;
    out[3] = m->thread;
    for (int i = 0; i < 8; i++)
        out[4 + i] = (uint8_t)(m->stamp >> (56 - 8 * i));
    for (size_t i = 0; i < m->address_count; i++) {
        const struct path_address *a = &m->addresses[i];

        out[len++] = a->at.addr.len;
        out[len++] = a->is_link_port;
        out[len++] = (uint8_t)(a->at.port >> 8);
        out[len++] = (uint8_t)a->at.port;
        memcpy(out + len, a->at.addr.bytes, a->at.addr.len);
        len += a->at.addr.len;
    }
    return len;
}

/* Returns its length; 0: it is malformed. */
static size_t read_address(const uint8_t *at, size_t len, struct path_address *out)
{
    if (len < 4 || (at[0] != IP4_LEN && at[0] != IP6_LEN) || at[1] > 1 || len - 4 < at[0])
        return 0;
    out->at.addr.len = at[0];
    out->is_link_port = at[1] != 0;
    out->at.port = (uint16_t)(at[2] << 8 | at[3]);
    memcpy(out->at.addr.bytes, at + 4, at[0]);
    return 4 + (size_t)at[0];
}

int path_message_read(struct slice bytes, struct path_message *out)
{
    const uint8_t *b = bytes.ptr;
    struct path_message m;

    if (bytes.len < PATH_MESSAGE_HEAD_LEN || b[0] < PATH_PING || b[0] > PATH_COUNTER || b[1] > 1)
        return ERR_MALFORMED;
    m = (struct path_message){
        .kind = (enum path_message_kind)b[0], .is_steady = b[1] != 0, .slot = b[2], .thread = b[3]
    };
    for (int i = 0; i < 8; i++)
        m.stamp = m.stamp << 8 | b[4 + i];
    for (size_t at = PATH_MESSAGE_HEAD_LEN, len; at < bytes.len; at += len) {
        if (m.address_count == PATH_ADDRESSES_MAX)
            return ERR_MALFORMED;
        len = read_address(b + at, bytes.len - at, &m.addresses[m.address_count++]);
        if (len == 0)
            return ERR_MALFORMED;
    }
    *out = m;
    return 0;
}
