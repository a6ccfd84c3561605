/* node/worker/peer/task_logs.h - Reads the logs of tasks on any node, and serves those of this node's
 * tasks.
 *
 * The answer to a LOG_REQUEST is a sequence of records:
 * source (1 byte), partial (1 byte), length (4 bytes), time (8 bytes), text; numbers little-endian.
 * A task of this node is read in the same way, through the links' local delivery. */
#ifndef NODE_WORKER_PEER_TASK_LOGS_H
#define NODE_WORKER_PEER_TASK_LOGS_H

#include "node/shared/object/task.h"
#include "node/worker/peer/process.h"
#include "node/worker/peer/requests.h"

#define LOG_REQUEST_FIELDS(X, S)               \
    X(S, 1, ID, ANY, task_id, NULL, REQUIRED)  \
    X(S, 2, BOOL, ANY, out, NULL, OPTIONAL)    \
    X(S, 3, BOOL, ANY, err, NULL, OPTIONAL)    \
    X(S, 4, BOOL, ANY, follow, NULL, OPTIONAL) \
    X(S, 5, TIME, ANY, since, NULL, OPTIONAL)  \
    X(S, 6, TIME, ANY, until, NULL, OPTIONAL)  \
    X(S, 7, U64, ANY, tail, NULL, OPTIONAL)
FIELDS_STRUCT(log_request, LOG_REQUEST_FIELDS);

struct task_logs;

NODISCARD int task_logs_serve(const struct peer_call *call);

/* As api_backend.logs_*. */
struct task_logs *task_logs_open(struct links *links, const struct task *task,
                                 const struct logs_options *options,
                                 const struct task_log_callbacks *callbacks);
extern const struct process_ops task_logs_ops;

#endif /* NODE_WORKER_PEER_TASK_LOGS_H */
