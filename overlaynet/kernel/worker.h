/* overlaynet/kernel/worker.h - Runs work that waits for the kernel on one thread, in the order of
 * submission.
 *
 * One thread and not a pool: it moves between network namespaces, and what it does for a network
 * must come before what it does for a sandbox of it. */
#ifndef OVERLAYNET_KERNEL_WORKER_H
#define OVERLAYNET_KERNEL_WORKER_H

#include <stdbool.h>
#include <uv.h>

#include "base/attr.h"
#include "base/collections/list.h"

struct worker;

/* Embed in the job; the memory belongs to the caller until `done`. */
struct work {
    struct list link;
    void (*run)(struct work *w); /* on the worker thread */
    void (*done)(struct work *w,
                 bool is_cancelled); /* on the loop; cancelled: run was not called */
    bool is_patient; /* `done` may wait for the jobs behind it: the loop is woken once for many */
};

/*   -ENOMEM, errors of pthread_create */
NODISCARD int worker_new(uv_loop_t *loop, struct worker **out);

/* Takes the job until `done` is called, which always happens, later and once. */
void worker_submit(struct worker *w, struct work *work);

/* Waits for the running job and ends the thread; worker_resume() starts another one, also in a child
 * process. Jobs may be submitted meanwhile. */
void worker_pause(struct worker *w);
NODISCARD int worker_resume(struct worker *w); /* errors of pthread_create */

/* Waits for the running job, cancels the waiting ones, then calls back on the loop. */
void worker_close(struct worker *w, void (*closed)(void *ctx), void *ctx);

#endif /* OVERLAYNET_KERNEL_WORKER_H */
