/* An arrival is an intake that outlives calls. Fetches of one digest share it. */
#include "runtime/calls/arrival_call.h"

#include <stdlib.h>
#include <string.h>

static int run_removal(struct job *job)
{
    struct image_arrival *a = CONTAINER_OF(job, struct image_arrival, job);

    intake_free(a->intake);
    a->intake = NULL;
    return 0;
}

static void free_arrival(struct job *job)
{
    struct image_arrival *a = CONTAINER_OF(job, struct image_arrival, job);

    intake_free(a->intake); /* if no thread has done it */
    free(a);
}

/* Deleting layers takes seconds, so a thread does it. */
static void remove_if_unused(struct image_arrival *a)
{
    if (a->opens > 0 || a->holds > 0)
        return;
    if (atomic_load(&a->job.rt->closing))
        free_arrival(&a->job);
    else
        job_start(&a->job, POOL_SLOW);
}

static void close_all(struct open_call *call)
{
    struct image_arrival *a = CONTAINER_OF(call, struct image_arrival, open);

    a->opens = 0;
    list_remove(&a->open.link);
    remove_if_unused(a);
}

struct image_arrival *arrival_find(struct runtime *rt, const char *digest)
{
    LIST_EACH (link, &rt->open_calls) {
        struct open_call *call = CONTAINER_OF(link, struct open_call, link);

        if (call->abort == close_all &&
            strcmp(CONTAINER_OF(call, struct image_arrival, open)->digest.text, digest) == 0)
            return CONTAINER_OF(call, struct image_arrival, open);
    }
    return NULL;
}

struct image_arrival *runtime_arrival_open(struct runtime *rt, const char *digest)
{
    struct image_arrival *a = arrival_find(rt, digest);
    struct digest parsed;

    if (!rt->is_ready || atomic_load(&rt->closing) ||
        digest_parse(slice_of_str(digest), &parsed) < 0)
        return NULL;
    if (a == NULL) {
        a = job_new(rt, sizeof(*a), run_removal, free_arrival);
        a->digest = parsed;
        a->intake = intake_new(&rt->images, &rt->closing);
        a->open.abort = close_all;
        list_init(&a->open.link);
        list_push_back(&rt->open_calls, &a->open.link);
    }
    a->opens++;
    return a;
}

void runtime_arrival_close(struct image_arrival *a)
{
    if (a != NULL && --a->opens == 0)
        close_all(&a->open);
}

struct image_arrival *arrival_hold(struct image_arrival *a)
{
    if (a != NULL)
        a->holds++;
    return a;
}

void arrival_release(struct image_arrival *a)
{
    if (a == NULL)
        return;
    a->holds--;
    remove_if_unused(a);
}
