/* base/threads/background_job.h - Runs long work that blocks on a thread of its own.
 *
 * The thread ends with the background job, so it may enter namespaces. It reaches the loop through
 * background_job_call(). */
#ifndef BASE_THREADS_BACKGROUND_JOB_H
#define BASE_THREADS_BACKGROUND_JOB_H

#include <stdatomic.h>
#include <stdint.h>

#include <uv.h>

#include "base/errmsg.h"

/* Embedded in its owner, who zeroes it and sets the first two members. */
struct background_job {
    int (*run)(struct background_job *bg); /* on the thread; explains an error in `errmsg` */
    /* on the loop; may free `bg` or start it again */
    void (*done)(struct background_job *bg, int err);
    struct errmsg errmsg;
    atomic_bool is_cancelled; /* set by the loop; `run` looks at it now and then */
    /* Set by a job that copies, for the loop to read. A total of 0 is not known. */
    _Atomic uint64_t bytes_done, bytes_total;
    atomic_bool is_queued; /* the same: it has waited a while for other work to end */

    uv_thread_t thread;
    uv_async_t wake;
    uv_sem_t returned;
    void (*_Atomic call)(struct background_job *bg, void *arg);
    void *arg;
    int result;
};

/* after an error no `done` comes */
NODISCARD int background_job_start(struct background_job *bg, uv_loop_t *loop);

/* On the thread: runs `call` on the loop, and blocks until that has led to background_job_return(). */
int background_job_call(struct background_job *bg,
                        void (*call)(struct background_job *bg, void *arg), void *arg);
void background_job_return(struct background_job *bg, int result);

/* background_job_return() as a runtime_done; the message of an error goes to `errmsg`. */
void background_job_on_done(void *job, int err, const char *message);

#endif /* BASE_THREADS_BACKGROUND_JOB_H */
