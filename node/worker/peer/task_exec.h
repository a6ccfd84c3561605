/* node/worker/peer/task_exec.h - Runs commands in tasks of any node. exec_wire.h has the wire format.
 *
 * Two ends of one stream on the EXEC channel. The client's end is a process of the API; the
 * serving end runs the command in this node's runtime. Both pass back-pressure on: a terminal that
 * is read slowly holds its command, and nothing else. Only managers may run commands, which the
 * links check, and only in containers of tasks. */
#ifndef NODE_WORKER_PEER_TASK_EXEC_H
#define NODE_WORKER_PEER_TASK_EXEC_H

#include "node/shared/object/task.h"
#include "node/worker/peer/process.h"
#include "node/worker/peer/requests.h"

/* Remote commands at a time on one node: half of the runtime's limit. */
#define TASK_EXEC_SERVED_MAX 128

/* --- The client's end: api_backend.exec_open and exec_ops */
struct task_exec;

/*   ERR_TOO_LARGE (the request does not fit into a stream's header), as link_stream_open() */
NODISCARD int task_exec_open(struct links *links, const struct task_command *exec,
                             const struct stream_callbacks *callbacks, struct task_exec **out);
extern const struct process_ops task_exec_ops;

/* --- The serving end */
NODISCARD int task_exec_serve(const struct peer_call *call);
NODISCARD int task_exec_serve_one_off(const struct peer_call *call);
NODISCARD int task_exec_serve_connect(const struct peer_call *call);

#endif /* NODE_WORKER_PEER_TASK_EXEC_H */
