/* node/worker/peer/socket_stream.h - Joins a stream between nodes to a socket, with back-pressure both ways.
 *
 * When the peer finishes, the socket is shut down for writing. Bytes for a socket whose other end has
 * gone are dropped, so that its last ones still reach the peer. */
#ifndef NODE_WORKER_PEER_SOCKET_STREAM_H
#define NODE_WORKER_PEER_SOCKET_STREAM_H

#include <uv.h>

#include "node/worker/peer/stream.h"

struct socket_stream;

/* Both may close `poll`; the memory lasts until that is done. */
struct socket_stream_ops {
    /* The socket has no more bytes. NULL: the stream is finished with success. */
    void (*on_drained)(struct socket_stream *s);
    void (*on_end)(struct socket_stream *s, int outcome); /* as peer_stream_ops.on_end */
};

struct socket_stream {
    /* set by the owner, who also closes the socket and the handle */
    const struct socket_stream_ops *ops;
    int fd;
    uv_poll_t poll; /* initialised for it */
    uint64_t *sent; /* counts the bytes to the peer; may be NULL */
    /* The peer's first byte only says that it accepts. Until then the socket is not touched, so after
     * an end with this still set, another stream can be started for it. */
    bool awaits_greeting;

    struct peer_stream stream; /* opened or accepted with socket_stream_peer_ops */
    bool is_open, is_drained;  /* may be read */
    bool is_held, is_full;     /* the peer is slow; the socket is */
};

extern const struct peer_stream_ops socket_stream_peer_ops;

void socket_stream_start(struct socket_stream *s); /* once the stream is opened or accepted */
void socket_stream_greet(
    struct socket_stream *s); /* for a peer that awaits it; may end the stream */

#endif /* NODE_WORKER_PEER_SOCKET_STREAM_H */
