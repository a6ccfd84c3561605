/* node/volumes/background_job.h - Runs long work that blocks on a thread of its own.
 *
 * The thread ends with the errand, so it may enter namespaces. It reaches the loop through errand_call(). */
#ifndef NODE_VOLUMES_BACKGROUND_JOB_H
#define NODE_VOLUMES_BACKGROUND_JOB_H

#include <stdatomic.h>
#include <stdbool.h>

#include <uv.h>

#include "base/errmsg.h"

/* Embedded in its owner, who zeroes it and sets the first two members. */
struct errand {
    int (*run)(struct errand *e);            /* on the thread; explains an error in `fault` */
    void (*done)(struct errand *e, int err); /* on the loop; may free `e` or start it again */
    struct fault fault;
    atomic_bool is_cancelled; /* set by the loop; `run` looks at it now and then */

    uv_thread_t thread;
    uv_async_t wake;
    uv_sem_t returned;
    void (*_Atomic call)(struct errand *e, void *arg);
    void *arg;
    int result;
};

NODISCARD int errand_start(struct errand *e, uv_loop_t *loop); /* after an error no `done` comes */

/* On the thread: runs `call` on the loop, and blocks until that has led to errand_return(). */
int errand_call(struct errand *e, void (*call)(struct errand *e, void *arg), void *arg);
void errand_return(struct errand *e, int result);

/* errand_return() as a runtime_done; the message of an error goes to `fault`. */
void errand_on_done(void *errand, int err, const char *message);

#endif /* NODE_VOLUMES_BACKGROUND_JOB_H */
