/* node/peer/files_relay.h - One end of a stream of files_wire.h, and the socket of its archive.
 *
 * The archive goes one way: from the socket to the stream at one end, and from the stream to the socket at
 * the other. Each is read only while the other has room. */
#ifndef NODE_PEER_FILES_RELAY_H
#define NODE_PEER_FILES_RELAY_H

#include <uv.h>

#include "node/link/link.h"
#include "node/peer/files_wire.h"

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
    /* set before files_relay_open(), in zeroed memory */
    const struct files_relay_ops *ops;
    struct link_stream *stream; /* with files_relay_callbacks and this relay; NULL: closed */
    int socket;
    bool is_sender;     /* of the archive */
    size_t *open_count; /* counts this relay while its stream is open; may be NULL */

    uv_poll_t poll;
    struct buf in, out;
    size_t passed; /* bytes of the first frame of `in` that the socket has taken */
    bool has_socket_ended;
    int reason;
};

extern const struct link_stream_callbacks files_relay_callbacks;

/* Takes the socket on success.  libuv's codes */
NODISCARD int files_relay_open(struct files_relay *r, uv_loop_t *loop);

/* Queues a frame with a message, or an empty one if `type` is NULL. A failure closes the relay. */
void files_relay_send(struct files_relay *r, enum exec_frame_kind kind, const struct fields *type,
                      const void *message);

/* Resets the stream; on_closed follows. Like files_relay_send(), it does nothing to a closed relay. */
void files_relay_close(struct files_relay *r, int reason);

#endif /* NODE_PEER_FILES_RELAY_H */
