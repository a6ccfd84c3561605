/* Keeps at most one time for each id, the earliest first. */
#include "node/manager/plan/timers.h"

#include <errno.h>
#include <stdlib.h>

#include "base/collections/omap_records.h"

struct timer {
    struct id id;
    struct heap_node node;
};

void timers_clear(struct timers *t)
{
    omap_free_records(&t->by_id);
    *t = (struct timers){ 0 };
}

int timers_set(struct timers *t, const struct id *id, mono_ns at)
{
    struct timer *timer = omap_open_record(&t->by_id, id_slice(id), sizeof(*timer));

    if (timer == NULL)
        return -ENOMEM;
    timer->id = *id;
    heap_set(&t->by_time, &timer->node, at);
    return 0;
}

void timers_cancel(struct timers *t, const struct id *id)
{
    struct timer *timer = omap_remove(&t->by_id, id_slice(id));

    if (timer != NULL)
        heap_remove(&t->by_time, &timer->node);
    free(timer);
}

bool timers_has(const struct timers *t, const struct id *id)
{
    return omap_get(&t->by_id, id_slice(id)) != NULL;
}

mono_ns timers_next(const struct timers *t)
{
    return heap_deadline(&t->by_time);
}

bool timers_due(const struct timers *t, mono_ns now, struct id *out)
{
    struct heap_node *first = heap_min(&t->by_time);

    if (first == NULL || first->deadline > now)
        return false;
    *out = CONTAINER_OF(first, struct timer, node)->id;
    return true;
}
