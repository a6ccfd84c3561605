/* node/daemon/api/buildkit/transfer.h - Runs the steps of files.h on worker threads, between them and a call. No thread
 * waits for a client. */
#ifndef NODE_DAEMON_API_BUILDKIT_TRANSFER_H
#define NODE_DAEMON_API_BUILDKIT_TRANSFER_H

#include "node/daemon/api/buildkit/actor.h"
#include "node/daemon/api/buildkit/files.h"
#include "node/daemon/api/buildkit/grpc.h"

#define TRANSFER_WORKERS_MAX 2 /* of all transfers; the store commits on the same four threads */

struct transfer { /* begins zeroed, except the first two */
    struct api *api;
    struct files *files; /* owned; the worker's while `is_working` */
    uint64_t data_len;
    uv_work_t work;
    bool is_working;
    struct buf frames;
    int err;
};

/* For each turn of its owner. 1: it goes on. Otherwise it has ended, and freed `files`. */
NODISCARD int transfer_turn(struct transfer *t, struct grpc_call *call, bool is_cancelled,
                            struct errmsg *why);

#endif /* NODE_DAEMON_API_BUILDKIT_TRANSFER_H */
