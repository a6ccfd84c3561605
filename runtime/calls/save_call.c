/* The call of runtime.h that saves images as an archive. */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "runtime/container/job.h"
#include "runtime/image/archive_out.h"

struct save_job {
    struct job job;
    struct str_list names;
    int fd;
    runtime_done done;
    void *owner;
};

static int run_save(struct job *job)
{
    struct save_job *s = CONTAINER_OF(job, struct save_job, job);
    struct blob_use use;
    int rc;

    blob_use_begin(&job->rt->images.blobs, &use);
    rc = archive_out_named(&job->rt->images, &s->names, s->fd, &job->rt->closing, &job->errmsg);
    blob_use_end(&job->rt->images.blobs, &use);
    return rc;
}

static void report_save(struct job *job)
{
    struct save_job *s = CONTAINER_OF(job, struct save_job, job);

    str_list_clear(&s->names);
    close(s->fd);
    s->done(s->owner, job->err, job_message(job));
    free(s);
}

void runtime_image_save(struct runtime *rt, const char *const *names, int fd, runtime_done done,
                        void *owner)
{
    struct save_job *s = job_new(rt, sizeof(*s), run_save, report_save);

    s->fd = fd;
    s->done = done;
    s->owner = owner;
    for (size_t i = 0; names[i] != NULL && s->job.err == 0; i++) {
        if (str_list_append(&s->names, names[i]) < 0)
            s->job.err = errmsg_system(&s->job.errmsg, -ENOMEM, "save");
    }
    job_start(&s->job, POOL_SLOW);
}
