/* node/worker/peer/deadline.h - Asks another node, and waits only a limited time for the answer. */
#ifndef NODE_WORKER_PEER_DEADLINE_H
#define NODE_WORKER_PEER_DEADLINE_H

#include "node/worker/peer/requests.h"

/* As peer_ask(), but `done` gets ERR_TIMEOUT after `wait_ms`. Copies `context`; the owner that `done`
 * gets is that copy, borrowed for the call. */
NODISCARD int peer_ask_within(uv_loop_t *loop, uint64_t wait_ms, struct links *links,
                              const struct id *node, enum peer_request kind, const void *request,
                              peer_answered done, const void *context, size_t context_len);

#endif /* NODE_WORKER_PEER_DEADLINE_H */
