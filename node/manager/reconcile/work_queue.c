/* Queues the services that wait to be reconciled, first come first served. */
#include "node/manager/reconcile/work_queue.h"

#include <errno.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/collections/omap_records.h"

struct entry {
    struct id id;
    struct list link; /* in `due`, in `blocked`, or in no list */
    bool is_due, has_yielded;
    struct heap_node deadline;
};

void work_queue_init(struct work_queue *q)
{
    omap_init(&q->services);
    list_init(&q->due);
    list_init(&q->blocked);
    heap_init(&q->deadlines);
}

void work_queue_clear(struct work_queue *q)
{
    omap_free_records(&q->services);
    work_queue_init(q);
}

static void enqueue(struct work_queue *q, struct entry *e)
{
    if (e->is_due)
        return;
    e->is_due = true;
    heap_remove(&q->deadlines, &e->deadline);
    list_remove(&e->link);
    list_push_back(&q->due, &e->link);
}

int work_queue_add(struct work_queue *q, const struct id *service)
{
    struct entry *e = omap_get(&q->services, id_slice(service));

    if (e == NULL) {
        e = omap_add_record(&q->services, id_slice(service), sizeof(*e));
        if (e == NULL)
            return -ENOMEM;
        e->id = *service;
        list_init(&e->link);
    }
    enqueue(q, e);
    return 0;
}

void work_queue_add_all(struct work_queue *q)
{
    for (const struct omap_node *n = omap_first(&q->services); n != NULL; n = omap_next(n))
        enqueue(q, omap_value(n));
}

void work_queue_add_blocked(struct work_queue *q)
{
    struct list *link;

    while ((link = list_pop_front(&q->blocked)) != NULL)
        enqueue(q, CONTAINER_OF(link, struct entry, link));
}

void work_queue_add_expired(struct work_queue *q, mono_ns now)
{
    struct heap_node *n;

    while ((n = heap_pop_due(&q->deadlines, now)) != NULL)
        enqueue(q, CONTAINER_OF(n, struct entry, deadline));
}

bool work_queue_take(struct work_queue *q, struct id *service)
{
    struct list *link = list_pop_front(&q->due);
    struct entry *e;

    if (link == NULL)
        return false;
    e = CONTAINER_OF(link, struct entry, link);
    e->is_due = false;
    *service = e->id;
    return true;
}

bool work_queue_yield(struct work_queue *q, const struct id *service)
{
    struct entry *e = omap_get(&q->services, id_slice(service));

    e->has_yielded = !e->has_yielded && !list_is_empty(&q->due);
    if (e->has_yielded)
        enqueue(q, e);
    return e->has_yielded;
}

void work_queue_wait(struct work_queue *q, const struct id *service, struct work_queue_wait wait)
{
    struct entry *e = omap_get(&q->services, id_slice(service));

    CHECK(e != NULL && !e->is_due);
    if (wait.deadline != MONO_NEVER)
        heap_set(&q->deadlines, &e->deadline, wait.deadline);
    if (wait.is_blocked)
        list_push_back(&q->blocked, &e->link);
    else
        e->has_yielded = false;
}

void work_queue_forget(struct work_queue *q, const struct id *service)
{
    struct entry *e = omap_remove(&q->services, id_slice(service));

    CHECK(e != NULL && !e->is_due);
    free(e);
}

mono_ns work_queue_deadline(const struct work_queue *q)
{
    return list_is_empty(&q->due) ? heap_deadline(&q->deadlines) : 0;
}
