/* node/control/reconcile/work_queue.h - Decides which services are reconciled next. Pure.
 *
 * A queue, first come first served, so that a turn can stop at any service. Besides by changes, a
 * service enters it at its deadline, or when what its tasks lack may have become free. */
#ifndef NODE_CONTROL_RECONCILE_WORK_QUEUE_H
#define NODE_CONTROL_RECONCILE_WORK_QUEUE_H

#include "base/collections/heap.h"
#include "base/collections/list.h"
#include "base/collections/omap.h"
#include "base/id.h"

struct agenda {
    struct omap services; /* id -> entry, owned; also removed services that have tasks */
    struct list due, blocked;
    struct heap deadlines;
};

void agenda_init(struct agenda *a);
void agenda_clear(struct agenda *a); /* frees all; it can be used again */

NODISCARD int agenda_add(struct agenda *a, const struct id *service); /* -ENOMEM */
void agenda_add_all(struct agenda *a);
void agenda_add_blocked(struct agenda *a);
void agenda_add_expired(struct agenda *a, mono_ns now);

/* Takes the first of the queue. False: it is empty. */
bool agenda_take(struct agenda *a, struct id *service);

/* What a service that was taken waits for. */
struct agenda_wait {
    mono_ns deadline;
    bool is_blocked; /* it has tasks without a node or an address */
};
void agenda_wait(struct agenda *a, const struct id *service, struct agenda_wait wait);
void agenda_forget(struct agenda *a, const struct id *service);

mono_ns agenda_deadline(const struct agenda *a); /* 0: the queue is not empty */

#endif /* NODE_CONTROL_RECONCILE_WORK_QUEUE_H */
