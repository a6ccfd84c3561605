/* node/transport/link/relay_head.h - Encodes and decodes the head that names the far node when a third one
 * relays traffic. It is in front of each message on LINK_RELAY, and is the header of that channel's
 * streams. Pure.
 *
 *     hop u8 | length u8 | node id */
#ifndef NODE_TRANSPORT_LINK_RELAY_HEAD_H
#define NODE_TRANSPORT_LINK_RELAY_HEAD_H

#include "base/attr.h"
#include "base/id.h"
#include "base/slice.h"

#define RELAY_HEAD_LEN_MAX (2 + sizeof(struct id))

enum relay_hop {
    RELAY_TO = 1,   /* for that node, which may be the receiver itself */
    RELAY_FROM = 2, /* forwarded on behalf of that node */
};

struct relay_head {
    enum relay_hop hop;
    struct id node;
};

size_t relay_head_write(const struct relay_head *h, uint8_t out[RELAY_HEAD_LEN_MAX]);

/* *rest borrows what follows.  ERR_MALFORMED */
NODISCARD int relay_head_read(struct slice bytes, struct relay_head *out, struct slice *rest);

#endif /* NODE_TRANSPORT_LINK_RELAY_HEAD_H */
