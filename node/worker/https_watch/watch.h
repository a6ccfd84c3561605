/* node/worker/https_watch/watch.h - Each node watches which certificates its task of the HTTPS proxy serves.
 *
 * A thread asks it for each of its names: when the task is new, and then once a minute, or every few
 * seconds while one is missing. A node without a ready task starts no thread. The thread enters the
 * task's network namespace, so it cannot be one of a pool. */
#ifndef NODE_WORKER_HTTPS_WATCH_WATCH_H
#define NODE_WORKER_HTTPS_WATCH_WATCH_H

#include "node/shared/https/served.h"
#include "runtime/runtime.h"

/* Zeros are a valid state. */
struct https_watch {
    struct served served; /* the result of the last round */
    struct round *round;  /* in progress; owned */
    pid_t pid;            /* of the task that was asked last */
    mono_ns due;
};

void https_watch_tick(struct https_watch *w, struct runtime *runtime); /* every few seconds */
void https_watch_deinit(struct https_watch *w);                        /* waits for one handshake */

#endif /* NODE_WORKER_HTTPS_WATCH_WATCH_H */
