/* overlaynet/path/path_message.h - Encodes and decodes the messages by which two nodes find and
 * test the routes between them. Pure.
 *
 * The body of an encrypted control packet; docs/formats/overlay.md has the bytes. */
#ifndef OVERLAYNET_PATH_PATH_MESSAGE_H
#define OVERLAYNET_PATH_PATH_MESSAGE_H

#include "base/attr.h"
#include "base/slice.h"
#include "overlaynet/address/ip.h"

#define PATH_ADDRESSES_MAX    8
#define PATH_MESSAGE_HEAD_LEN 12
#define PATH_ADDRESS_LEN_MAX  (4 + IP6_LEN)
#define PATH_MESSAGE_LEN_MAX  (PATH_MESSAGE_HEAD_LEN + PATH_ADDRESSES_MAX * PATH_ADDRESS_LEN_MAX)

/* A node receives packets at its data port, and at the port number of its links. */
struct path_address {
    struct ip_endpoint at;
    bool is_link_port; /* then packets to it leave from that port too */
};

enum path_message_kind {
    PATH_PING = 1,
    PATH_PONG = 2,    /* repeats slot, thread and stamp */
    PATH_OFFER = 3,   /* the sender's addresses; it pings the receiver's now */
    PATH_COUNTER = 4, /* the answer to an offer */
};

struct path_message {
    enum path_message_kind kind;
    bool is_steady; /* ping: the sender uses this route, and its last ping was answered */
    uint8_t slot;   /* the sender's number of the route */
    uint8_t thread; /* not 0: the ping left from that thread's own port */
    uint64_t stamp; /* the sender's clock */
    /* Of a ping or pong: at most one, the receiver's as the sender sees it. */
    struct path_address addresses[PATH_ADDRESSES_MAX];
    size_t address_count;
};

size_t path_message_write(const struct path_message *m, uint8_t out[PATH_MESSAGE_LEN_MAX]);

/*   ERR_MALFORMED */
NODISCARD int path_message_read(struct slice bytes, struct path_message *out);

bool path_address_equal(const struct path_address *a, const struct path_address *b);

#endif /* OVERLAYNET_PATH_PATH_MESSAGE_H */
