/* node/peer/task_exec.h - Commands in tasks of any node. Wire format: exec_wire.h.
 *
 * Two ends of one stream on the EXEC channel. The client's end is a process of the API; the
 * serving end runs the command in this node's runtime. Both pass back-pressure on: a terminal that
 * is read slowly holds its command, and nothing else. Only managers may run commands, which the
 * links check, and only in containers of tasks. */
#ifndef NODE_PEER_TASK_EXEC_H
#define NODE_PEER_TASK_EXEC_H

#include "node/link/link.h"
#include "node/object/task.h"
#include "node/peer/process.h"

/* Remote commands at a time on one node: half of the runtime's limit. */
#define TASK_EXEC_SERVED_MAX 128

/* --- The client's end: api_backend.exec_open and exec_ops */
struct task_exec;

/*   ERR_TOO_LARGE (the request does not fit into a stream's header), as link_stream_open() */
NODISCARD int task_exec_open(struct links *links, const struct task_command *exec,
                             const struct stream_callbacks *callbacks, struct task_exec **out);
extern const struct process_ops task_exec_ops;

/* --- The serving end */
struct task_exec_server {
    uv_loop_t *loop;
    struct runtime *runtime;
    size_t count; /* commands with a connected client */
};

/* Serves this node's tasks to managers. All are borrowed until the links are closed; the runtime
 * until the commands have stopped, which closing it ensures. */
void task_exec_serve(struct task_exec_server *s, uv_loop_t *loop, struct links *links,
                     struct runtime *runtime);

#endif /* NODE_PEER_TASK_EXEC_H */
