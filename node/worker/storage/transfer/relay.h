/* node/worker/storage/transfer/relay.h - Joins a stream between nodes to a socket, with back-pressure both ways. */
#ifndef NODE_WORKER_STORAGE_TRANSFER_RELAY_H
#define NODE_WORKER_STORAGE_TRANSFER_RELAY_H

#include "node/worker/peer/requests.h"

struct relay;

/* *out_socket is the other end, and the caller's to close. *sent counts the bytes to the peer until
 * relay_close(). */
NODISCARD int relay_open(uv_loop_t *loop, struct links *links, const struct id *node,
                         enum peer_request kind, const struct volume_files *request, uint64_t *sent,
                         struct relay **out, int *out_socket);
NODISCARD int relay_accept(uv_loop_t *loop, struct link_stream *stream, struct relay **out,
                           int *out_socket);

/* The caller lets go of `r`. What the socket still holds is sent, then `status`; a relay that was opened
 * here ends at once. Returns why the stream has failed so far, or 0. */
int relay_close(struct relay *r, int status);

/* Gives up the caller's reference. The relay continues until its socket or its stream ends. */
void relay_release(struct relay *r);

#endif /* NODE_WORKER_STORAGE_TRANSFER_RELAY_H */
