/* What containers have written to their own layers. */
#include <stdlib.h>

#include "base/err.h"
#include "runtime/container/job.h"
#include "runtime/host/tree.h"

struct sized {
    char id[CONTAINER_ID_LEN_MAX + 1];
    struct path upper;
    uint64_t bytes;
};

struct sizing {
    struct job job;
    struct sized *items;
    size_t count;
    void (*each)(void *owner, const char *id, uint64_t bytes);
    runtime_done done;
    void *owner;
};

static int run(struct job *job)
{
    struct sizing *s = CONTAINER_OF(job, struct sizing, job);

    for (size_t i = 0; i < s->count; i++)
        s->items[i].bytes = tree_size(s->items[i].upper.text, &job->rt->closing);
    return atomic_load(&job->rt->closing)
               ? fault_set(&job->fault, ERR_CLOSED, "the runtime is closing")
               : 0;
}

static void report(struct job *job)
{
    struct sizing *s = CONTAINER_OF(job, struct sizing, job);

    for (size_t i = 0; i < s->count && job->err == 0; i++)
        s->each(s->owner, s->items[i].id, s->items[i].bytes);
    s->done(s->owner, job->err, job_message(job));
    free(s->items);
    free(s);
}

void runtime_container_sizes(struct runtime *rt,
                             void (*each)(void *owner, const char *id, uint64_t bytes),
                             runtime_done done, void *owner)
{
    struct sizing *s = job_new(rt, sizeof(*s), run, report);

    s->each = each;
    s->done = done;
    s->owner = owner;
    s->items = calloc(rt->container_count + 1, sizeof(*s->items));
    if (s->items == NULL)
        s->job.err = fault_system(&s->job.fault, -ENOMEM, "sizes of containers");
    LIST_EACH (it, &rt->containers) {
        const struct container *c = CONTAINER_OF(it, struct container, link);
        struct sized *item = s->items == NULL ? NULL : &s->items[s->count];

        if (item == NULL)
            break;
        s->count++;
        (void)snprintf(item->id, sizeof(item->id), "%s", c->record.spec.id);
        item->upper = path_of("%s/upper", c->state_dir.text);
    }
    job_start(&s->job, POOL_SLOW);
}
