/* node/worker/peer/task_connection.h - Opens a TCP connection to a port of a task on this node, for
 * `shoal service forward`.
 *
 * The connection begins and ends inside the task's network namespace, at 127.0.0.1 or else ::1. It has the calls
 * of a process, except `resize`. on_started comes when it is open, and on_end when the task has sent all. */
#ifndef NODE_WORKER_PEER_TASK_CONNECTION_H
#define NODE_WORKER_PEER_TASK_CONNECTION_H

#include "node/worker/peer/exec_wire.h"
#include "node/worker/peer/process.h"
#include "node/worker/peer/requests.h"

struct task_connection;

/* *out is valid until on_end, which does not come before this returns. After an error no call comes. */
NODISCARD int task_connection_open(const struct peer_server *server,
                                   const struct connect_request *r,
                                   const struct stream_callbacks *callbacks,
                                   struct task_connection **out, struct errmsg *why);
extern const struct process_ops task_connection_ops;

#endif /* NODE_WORKER_PEER_TASK_CONNECTION_H */
