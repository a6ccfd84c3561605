/* runtime/container/job.h - Runs a call about images, blobs or volumes as a job: the work is done
 * on a thread, and the result is reported on the loop.
 *
 * A job is embedded in the call's own struct. `run` fills in err and errmsg; `done` reports and
 * frees. Progress reaches the loop through the job, only the latest for each layer, so that a slow
 * reader does not fill memory. */
#ifndef RUNTIME_CONTAINER_JOB_H
#define RUNTIME_CONTAINER_JOB_H

#include "runtime/container/runtime_impl.h"

struct job {
    struct work work;
    struct later later;
    struct runtime *rt;
    int (*run)(struct job *j);   /* on a thread */
    void (*done)(struct job *j); /* on the loop; frees */
    int err;
    struct errmsg errmsg;
};

/* Allocates a zeroed struct of `size` that begins with a struct job. */
void *job_new(struct runtime *rt, size_t size, int (*run)(struct job *j),
              void (*done)(struct job *j));
/* Submits it; when the runtime is not open, or `err` < 0 already, only `done` is called, later. */
void job_start(struct job *j, enum work_pool pool);

static inline const char *job_message(const struct job *j)
{
    return j->err == 0 ? "" : j->errmsg.text;
}

/* Progress across threads. */
struct progress;
struct progress *progress_new(struct runtime *rt, runtime_progress on_progress, void *owner);
void progress_note(void *progress, const struct pull_progress *p); /* any thread */
void progress_free(struct progress *p); /* on the loop, before `done`: reports what is left */

#endif /* RUNTIME_CONTAINER_JOB_H */
