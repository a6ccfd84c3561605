/* node/worker/peer/task_stream.h - Sends the input, output and result of a command in a task to another
 * node, as the frames of exec_wire.h. The results are those of peer_stream_send(). */
#ifndef NODE_WORKER_PEER_TASK_STREAM_H
#define NODE_WORKER_PEER_TASK_STREAM_H

#include "node/worker/peer/exec_wire.h"
#include "node/worker/peer/stream.h"

/* As many frames as the bytes need, at least one. */
bool task_stream_send(struct peer_stream *s, enum exec_frame_kind kind, struct slice bytes);
bool task_stream_send_message(struct peer_stream *s, enum exec_frame_kind kind,
                              const struct fields *type, const void *message);

#endif /* NODE_WORKER_PEER_TASK_STREAM_H */
