/* Lists the host's CDI devices. A thread reads their files. */
#include <stdlib.h>

#include "runtime/container/job.h"
#include "runtime/host/cdi.h"

struct device_job {
    struct job job; /* first */
    struct str_map names;
    void (*each)(void *owner, const char *name);
    runtime_done done;
    void *owner;
};

static int run(struct job *job)
{
    cdi_list(&CONTAINER_OF(job, struct device_job, job)->names);
    return 0;
}

static void report(struct job *job)
{
    struct device_job *j = CONTAINER_OF(job, struct device_job, job);

    for (size_t i = 0; i < j->names.count; i++)
        j->each(j->owner, j->names.items[i].key);
    j->done(j->owner, job->err, job_message(job));
    str_map_clear(&j->names);
    free(j);
}

void runtime_device_list(struct runtime *rt, void (*each)(void *owner, const char *name),
                         runtime_done done, void *owner)
{
    struct device_job *j = job_new(rt, sizeof(*j), run, report);

    j->each = each;
    j->done = done;
    j->owner = owner;
    job_start(&j->job, POOL_QUICK);
}
