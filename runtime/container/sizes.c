/* What containers have written to their own layers. One walk runs at a time; all who ask meanwhile
 * share the next. */
#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "runtime/container/job.h"
#include "runtime/host/tree.h"

struct sized {
    char id[CONTAINER_ID_LEN_MAX + 1];
    struct path upper;
    uint64_t bytes;
};

struct size_asker {
    struct size_asker *next;
    void (*each)(void *owner, const char *id, uint64_t bytes);
    runtime_done done;
    void *owner;
};

struct sizing {
    struct job job;
    struct sized *items;
    size_t count;
    struct size_asker *askers;
};

static int run(struct job *job)
{
    struct sizing *s = CONTAINER_OF(job, struct sizing, job);

    for (size_t i = 0; i < s->count; i++)
        s->items[i].bytes = tree_size(s->items[i].upper.text, &job->rt->closing);
    return atomic_load(&job->rt->closing)
               ? errmsg_set(&job->errmsg, ERR_CLOSED, "the runtime is closing")
               : 0;
}

static void answer(struct size_asker *a, const struct sizing *s)
{
    for (struct size_asker *next; a != NULL; a = next) {
        next = a->next;
        for (size_t i = 0; i < s->count && s->job.err == 0; i++)
            a->each(a->owner, s->items[i].id, s->items[i].bytes);
        a->done(a->owner, s->job.err, job_message(&s->job));
        free(a);
    }
}

static void start_walk(struct runtime *rt);

static void report(struct job *job)
{
    struct sizing *s = CONTAINER_OF(job, struct sizing, job);

    answer(s->askers, s);
    job->rt->is_sizing = false;
    if (job->rt->size_askers != NULL)
        start_walk(job->rt);
    free(s->items);
    free(s);
}

static void start_walk(struct runtime *rt)
{
    struct sizing *s = job_new(rt, sizeof(*s), run, report);

    s->askers = rt->size_askers;
    rt->size_askers = NULL;
    rt->is_sizing = true;
    s->items = calloc(rt->container_count + 1, sizeof(*s->items));
    if (s->items == NULL)
        s->job.err = errmsg_system(&s->job.errmsg, -ENOMEM, "sizes of containers");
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

void runtime_container_sizes(struct runtime *rt,
                             void (*each)(void *owner, const char *id, uint64_t bytes),
                             runtime_done done, void *owner)
{
    struct size_asker *a = malloc(sizeof(*a));

    CHECK(a != NULL);
    *a = (struct size_asker){ rt->size_askers, each, done, owner };
    rt->size_askers = a;
    if (!rt->is_sizing)
        start_walk(rt);
}
