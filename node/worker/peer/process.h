/* node/worker/peer/process.h - Declares how a client reads the log of a task or talks to a command in it,
 * whichever node the task runs on. */
#ifndef NODE_WORKER_PEER_PROCESS_H
#define NODE_WORKER_PEER_PROCESS_H

#include "base/id.h"
#include "runtime/runtime.h"

/* Records of a task's log, wherever the task runs. */
struct task_log_callbacks {
    void *owner;
    void (*on_record)(void *owner, enum stream_source source, wall_ns time, struct slice text,
                      bool partial);
    void (*on_end)(void *owner, int err, const char *why); /* the last call */
};

/* A process that reads and writes, here or on another node: calls as runtime_stream_*. One whose
 * input there is no memory for is ended: on_end may come out of each of them. A log has only
 * the last two. */
struct process_ops {
    int (*write)(void *process, struct slice bytes); /* ERR_FULL: again in a while; ERR_CLOSED */
    void (*shut_input)(void *process);
    void (*resize)(void *process, uint16_t rows, uint16_t columns);
    void (*hold)(void *process, bool is_held);
    void (*close)(void *process); /* ends it; on_end follows, perhaps at once */
};

extern const struct process_ops process_local_ops; /* of a struct runtime_stream */

enum command_kind {
    COMMAND_EXEC,    /* `spec` runs in the container of the task */
    COMMAND_ONE_OFF, /* the process of the container that the job `task` is about to get */
    COMMAND_CONNECT, /* a TCP connection to `port` of the task; it is "started" once it is open */
};

/* A command in the container of a task, or something else with input and output. */
struct task_command {
    enum command_kind kind;
    uint16_t port;
    struct id task, node; /* where it runs */
    struct exec_spec spec;
    bool detach; /* it keeps running without a connection, and its output is discarded */
};

#endif /* NODE_WORKER_PEER_PROCESS_H */
