/* node/daemon/api/http/websocket.h - Implements the server's side of a WebSocket (RFC 6455) as a stream of
 * bytes: the borders of messages mean nothing. No I/O. */
#ifndef NODE_DAEMON_API_HTTP_WEBSOCKET_H
#define NODE_DAEMON_API_HTTP_WEBSOCKET_H

#include "base/attr.h"
#include "base/buf.h"
#include "base/slice.h"

#define WEBSOCKET_HEAD_MAX    14
#define WEBSOCKET_CONTROL_MAX 125
#define WEBSOCKET_ACCEPT_MAX  29

enum websocket_opcode {
    WEBSOCKET_BINARY = 2, /* those below it are data too */
    WEBSOCKET_CLOSE = 8,
    WEBSOCKET_PING = 9,
    WEBSOCKET_PONG = 10,
};

/* Starts as zero. */
struct websocket {
    uint8_t head[WEBSOCKET_HEAD_MAX];
    size_t head_len;
    uint64_t len, received; /* of the frame's payload, once its head is complete */
    uint8_t control[WEBSOCKET_CONTROL_MAX];
    int err; /* the first one stays */
};

/* Sec-WebSocket-Accept for a Sec-WebSocket-Key. False: that is no key. */
bool websocket_accept(const char *key, char out[WEBSOCKET_ACCEPT_MAX]);

/* The head of a frame to the client; returns its length. */
size_t websocket_head(enum websocket_opcode opcode, size_t len, uint8_t out[WEBSOCKET_HEAD_MAX]);

/* Appends the data in the next bytes from the client to `data`, and frames that answer its pings to
 * `answers`.  ERR_CLOSED (it has sent its last frame), ERR_MALFORMED, errors of the buffers */
NODISCARD int websocket_read(struct websocket *w, struct slice bytes, struct buf *data,
                             struct buf *answers);

#endif /* NODE_DAEMON_API_HTTP_WEBSOCKET_H */
