/* node/worker/peer/stream.h - Runs one end of a request between nodes: a link stream, with a queue and
 * back-pressure (a pump) each way.
 *
 *     peer -> in -> take()                 the peer's window opens as bytes are taken
 *     peer_stream_send() -> out -> peer    hold() stops the sender while the peer is slow
 *
 * Each direction can finish alone. An error ends both; the asking end first takes what has arrived.
 * Every call below may run the callbacks, also on_end. */
#ifndef NODE_WORKER_PEER_STREAM_H
#define NODE_WORKER_PEER_STREAM_H

#include "base/pump.h"
#include "node/transport/link/link.h"

#define PEER_BACKLOG_MAX MIB

struct peer_stream;

struct peer_stream_ops {
    /* As pump_ops.write; after ERR_FULL call peer_stream_resume(). NULL: bytes are dropped. */
    int (*take)(struct peer_stream *s, struct slice bytes);
    void (*hold)(struct peer_stream *s, bool is_held); /* as pump_ops.hold */
    /* The peer has finished and all is taken. NULL: the asking end finishes when the peer does. */
    void (*on_finish)(struct peer_stream *s);
    /* The last call; may free `s`. 0: both directions are complete.
     *   ERR_UNSUPPORTED  that node is too old for the request */
    void (*on_end)(struct peer_stream *s, int outcome);
    size_t backlog_max; /* of a sender that cannot be held; 0 = PEER_BACKLOG_MAX */
};

struct peer_stream {
    const struct peer_stream_ops *ops;
    struct link_stream *link; /* NULL: closed */
    struct pump in, out;
    unsigned depth; /* of calls; on_end waits for the outermost */
    int outcome;
    bool is_asking, has_received, is_over;
};

/* For peer_open(). Errors as link_stream_open(); no callback follows them. */
NODISCARD int peer_stream_open(struct peer_stream *s, const struct peer_stream_ops *ops,
                               struct links *links, const struct id *node,
                               enum link_channel channel, struct slice header);
void peer_stream_accept(struct peer_stream *s, const struct peer_stream_ops *ops,
                        struct link_stream *link);

/* Queues a copy of both. False: the stream takes no more, and may have ended. */
bool peer_stream_send(struct peer_stream *s, struct slice head, struct slice bytes);
void peer_stream_finish(struct peer_stream *s, int status); /* follows the queued bytes */
void peer_stream_resume(struct peer_stream *s);
void peer_stream_abort(struct peer_stream *s, int err); /* the peer is told `err` */

#endif /* NODE_WORKER_PEER_STREAM_H */
