/* node/manager/reconcile/work_queue.h - Decides which services are reconciled next. Pure.
 *
 * A queue, first come first served, so that a pass can stop at any service. Besides by changes, a
 * service enters it at its deadline, or when what its tasks lack may have become free. */
#ifndef NODE_MANAGER_RECONCILE_WORK_QUEUE_H
#define NODE_MANAGER_RECONCILE_WORK_QUEUE_H

#include "base/collections/heap.h"
#include "base/collections/list.h"
#include "base/collections/omap.h"
#include "base/id.h"

struct work_queue {
    struct omap services; /* id -> entry, owned; also removed services that have tasks */
    struct list due, blocked;
    struct heap deadlines;
};

void work_queue_init(struct work_queue *q);
void work_queue_clear(struct work_queue *q); /* frees all; it can be used again */

NODISCARD int work_queue_add(struct work_queue *q, const struct id *service); /* -ENOMEM */
void work_queue_add_all(struct work_queue *q);
void work_queue_add_blocked(struct work_queue *q);
void work_queue_add_expired(struct work_queue *q, mono_ns now);

/* Takes the first of the queue. False: it is empty. */
bool work_queue_take(struct work_queue *q, struct id *service);

/* Lets the services in the queue go before one that was taken, which enters the queue again. Returns
 * false instead if the queue is empty, or if the service has yielded the last time. */
bool work_queue_yield(struct work_queue *q, const struct id *service);

/* What a service that was taken waits for. */
struct work_queue_wait {
    mono_ns deadline;
    bool is_blocked; /* it has tasks without a node or an address */
};
void work_queue_wait(struct work_queue *q, const struct id *service, struct work_queue_wait wait);
void work_queue_forget(struct work_queue *q, const struct id *service);

mono_ns work_queue_deadline(const struct work_queue *q); /* 0: the queue is not empty */

#endif /* NODE_MANAGER_RECONCILE_WORK_QUEUE_H */
