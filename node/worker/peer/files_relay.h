/* node/worker/peer/files_relay.h - Passes a tar archive of a task's files between a socket and one end of
 * a stream between nodes (files_wire.h).
 *
 * The archive goes one way: from the socket to the stream at one end, and from the stream to the socket at
 * the other. Each is read only while the other has room. */
#ifndef NODE_WORKER_PEER_FILES_RELAY_H
#define NODE_WORKER_PEER_FILES_RELAY_H

#include <uv.h>

#include "node/worker/peer/files_wire.h"
#include "node/worker/peer/task_stream.h"

#define FILES_NOTES_BYTES_MAX (64 * MIB) /* of one stream */

struct files_relay;

struct files_relay_ops {
    enum exec_frame_kind sent, received; /* the frames with an archive's bytes */
    /* Any other frame, after the bytes before it have been passed on. An error closes the relay. */
    int (*on_frame)(struct files_relay *r, const struct exec_frame *f);
    /* Its other end has closed the socket. An error closes the relay. */
    int (*on_socket_end)(struct files_relay *r);
    /* The last call, at a later turn of the loop; the memory may be freed. */
    void (*on_closed)(struct files_relay *r, int reason);
};

struct files_relay {
    /* set before files_relay_start(), in zeroed memory */
    const struct files_relay_ops *ops;
    int socket;
    uv_poll_t poll;     /* initialised for it */
    bool is_sender;     /* of the archive */
    size_t *open_count; /* counts this relay while its stream is open; may be NULL */

    struct peer_stream stream; /* opened or accepted with files_relay_stream_ops */
    size_t passed;             /* bytes of the first waiting frame that the socket has taken */
    bool has_socket_ended;
};

extern const struct peer_stream_ops files_relay_stream_ops;

void files_relay_start(struct files_relay *r); /* takes the socket */

#endif /* NODE_WORKER_PEER_FILES_RELAY_H */
