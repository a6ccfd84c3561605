/* node/transport/driver/gossip_detour.h - Wraps a gossip packet so that it can take another route than
 * gossip's own UDP socket. Pure.
 *
 *     kind u8 | length u8 | the sender's gossip address | packet
 *
 * No kind is 0x08, with which the overlay's packets begin: they share the datagrams of links. */
#ifndef NODE_TRANSPORT_DRIVER_GOSSIP_DETOUR_H
#define NODE_TRANSPORT_DRIVER_GOSSIP_DETOUR_H

#include "gossip/gossip.h"

#define DETOUR_LEN_MAX (2 + GOSSIP_ADDR_LEN_MAX + GOSSIP_PACKET_LEN_MAX)

enum detour_kind {
    DETOUR_PACKET = 1,
    DETOUR_DOUBTING = 2, /* the same, from a node that suspects the receiver */
    DETOUR_NEEDLESS = 3, /* only the kind: the receiver's packets also arrive directly */
};

struct detour_message {
    enum detour_kind kind;
    struct gossip_addr from;
    struct slice packet; /* borrows */
};

size_t detour_write(const struct detour_message *m, uint8_t out[DETOUR_LEN_MAX]);

/*   ERR_MALFORMED */
NODISCARD int detour_read(struct slice bytes, struct detour_message *out);

#endif /* NODE_TRANSPORT_DRIVER_GOSSIP_DETOUR_H */
