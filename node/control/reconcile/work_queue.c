#include "node/control/reconcile/work_queue.h"

#include <errno.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/collections/omap_records.h"

struct entry {
    struct id id;
    struct list link; /* in `due`, in `blocked`, or in no list */
    bool is_due;
    struct heap_node deadline;
};

void agenda_init(struct agenda *a)
{
    omap_init(&a->services);
    list_init(&a->due);
    list_init(&a->blocked);
    heap_init(&a->deadlines);
}

void agenda_clear(struct agenda *a)
{
    omap_free_records(&a->services);
    agenda_init(a);
}

static void enqueue(struct agenda *a, struct entry *e)
{
    if (e->is_due)
        return;
    e->is_due = true;
    heap_remove(&a->deadlines, &e->deadline);
    list_remove(&e->link);
    list_push_back(&a->due, &e->link);
}

int agenda_add(struct agenda *a, const struct id *service)
{
    struct entry *e = omap_get(&a->services, id_slice(service));

    if (e == NULL) {
        e = omap_add_record(&a->services, id_slice(service), sizeof(*e));
        if (e == NULL)
            return -ENOMEM;
        e->id = *service;
        list_init(&e->link);
    }
    enqueue(a, e);
    return 0;
}

void agenda_add_all(struct agenda *a)
{
    for (const struct omap_node *n = omap_first(&a->services); n != NULL; n = omap_next(n))
        enqueue(a, omap_value(n));
}

void agenda_add_blocked(struct agenda *a)
{
    struct list *link;

    while ((link = list_pop_front(&a->blocked)) != NULL)
        enqueue(a, CONTAINER_OF(link, struct entry, link));
}

void agenda_add_expired(struct agenda *a, mono_ns now)
{
    struct heap_node *n;

    while ((n = heap_pop_due(&a->deadlines, now)) != NULL)
        enqueue(a, CONTAINER_OF(n, struct entry, deadline));
}

bool agenda_take(struct agenda *a, struct id *service)
{
    struct list *link = list_pop_front(&a->due);
    struct entry *e;

    if (link == NULL)
        return false;
    e = CONTAINER_OF(link, struct entry, link);
    e->is_due = false;
    *service = e->id;
    return true;
}

void agenda_wait(struct agenda *a, const struct id *service, struct agenda_wait wait)
{
    struct entry *e = omap_get(&a->services, id_slice(service));

    CHECK(e != NULL && !e->is_due);
    if (wait.deadline != MONO_NEVER)
        heap_set(&a->deadlines, &e->deadline, wait.deadline);
    if (wait.is_blocked)
        list_push_back(&a->blocked, &e->link);
}

void agenda_forget(struct agenda *a, const struct id *service)
{
    struct entry *e = omap_remove(&a->services, id_slice(service));

    CHECK(e != NULL && !e->is_due);
    free(e);
}

mono_ns agenda_deadline(const struct agenda *a)
{
    return list_is_empty(&a->due) ? heap_deadline(&a->deadlines) : 0;
}
