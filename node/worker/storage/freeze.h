/* node/worker/storage/freeze.h - Freezes the containers of a volume, so that its copy is one that a crash
 * could have left.
 *
 * Copy the volume while its containers run; then copy what has changed inside freeze_during(). They are
 * thawed when that returns, at a deadline, or by the next daemon. */
#ifndef NODE_WORKER_STORAGE_FREEZE_H
#define NODE_WORKER_STORAGE_FREEZE_H

#include "base/threads/background_job.h"
#include "runtime/withdrawal.h"

struct freeze_request {
    struct runtime *runtime;
    const char *run_dir;
    const char *volume;
    struct str_list others; /* volumes whose containers are frozen too; borrows */
    mono_ns limit;          /* 0: nothing is frozen, and the volume is withdrawn from all use */
    int (*pass)(void *arg); /* on the thread; explains an error in the job's `errmsg` */
    void *arg;
};

/* On the background job's thread. 0 only if no container has run with the volume during the pass. A node has
 * one freeze at a time, because two may concern one container.
 *   ERR_TIMEOUT, ERR_IN_USE, the error of `pass` */
NODISCARD int freeze_during(struct background_job *bg, const struct freeze_request *request);

/* Once the runtime is ready: thaws what the last daemon has left frozen. */
void freeze_recover(struct runtime *runtime, const char *run_dir);

#endif /* NODE_WORKER_STORAGE_FREEZE_H */
