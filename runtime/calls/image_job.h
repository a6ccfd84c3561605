/* runtime/calls/image_job.h - Runs a call about one image as a job on a thread, and reports its
 * result. Private to image_*call.c. */
#ifndef RUNTIME_CALLS_IMAGE_JOB_H
#define RUNTIME_CALLS_IMAGE_JOB_H

#include "runtime/calls/arrival_call.h"
#include "runtime/calls/image_describe.h"
#include "runtime/container/job.h"

struct image_job {
    struct job job;
    char name[REFERENCE_LEN_MAX + 1], other[REFERENCE_LEN_MAX + 1];
    runtime_image_done done;
    uint64_t namer; /* of a tag */
    runtime_done plain_done;
    void *owner;
    struct image_description *description;
    struct progress *progress;
    struct image_arrival *arrival; /* held; or NULL */
    int fd;
    char *path, *config;
};

/* Copies `name`, which may be NULL; one that is too long fails the job when it runs. */
struct image_job *image_job_new(struct runtime *rt, const char *name, int (*run)(struct job *),
                                void (*done)(struct job *));

/* The ends of a job: call `done` or `plain_done` and free it. */
void image_job_report(struct job *job);
void image_job_report_plain(struct job *job);

/* On the thread: makes the description, and image_deinit()s `image`. */
NODISCARD int image_job_describe(struct image_job *j, struct image *image);

/* On the thread: opens `path` unless there is an `fd`. A directory is only found to be one. */
NODISCARD int image_job_open_source(struct image_job *j, bool *out_is_dir);

#endif /* RUNTIME_CALLS_IMAGE_JOB_H */
