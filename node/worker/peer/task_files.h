/* node/worker/peer/task_files.h - Reaches the files of tasks on any node, for cp, diff and export.
 * files_wire.h has the wire format.
 *
 * These calls share the channel, the permission and the limit of commands in tasks (task_exec.h). */
#ifndef NODE_WORKER_PEER_TASK_FILES_H
#define NODE_WORKER_PEER_TASK_FILES_H

#include "node/worker/peer/files_call.h"
#include "node/worker/peer/task_exec.h"

/* The client's end: api_backend.task_files.  Errors of link_stream_open() and socket(2) */
NODISCARD int task_files_call(struct links *links, const struct id *node,
                              const struct id *container, const struct files_call *call);

NODISCARD int task_files_serve(const struct peer_call *call);

#endif /* NODE_WORKER_PEER_TASK_FILES_H */
