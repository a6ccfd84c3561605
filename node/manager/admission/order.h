/* node/manager/admission/order.h - Stops and starts single tasks, as Docker does containers: enum task_order.
 * Pure. */
#ifndef NODE_MANAGER_ADMISSION_ORDER_H
#define NODE_MANAGER_ADMISSION_ORDER_H

#include "node/manager/admission/admit.h"

enum order_verb { ORDER_STOP, ORDER_START, ORDER_RESTART };

struct order_request {
    enum order_verb verb;
    const struct task *viewer; /* that asks; NULL: it is gone */
    int64_t grace_ns;          /* negative: the task's own */
    uint8_t signal, container; /* as in struct order_parts */
};

/* The transaction stays empty if the task needs no new order.
 *   ERR_CONFLICT   it is being replaced, or is a job's */
NODISCARD int admit_task_order(struct admit *a, const struct task *t, struct order_request asked);

/* Whether Docker would answer "not modified". */
bool order_is_needless(const struct task *t, enum order_verb verb);

/* Whether an admitted request has had its effect. Of `asked`, only the IDs and the slot are read, since the
 * history may have dropped the task.
 *   ERR_UNAVAILABLE  not yet
 *   ERR_CONFLICT     it never will; `why` says so */
NODISCARD int order_outcome(const struct store *s, const struct task *asked, enum order_verb verb,
                            struct errmsg *why);

#endif /* NODE_MANAGER_ADMISSION_ORDER_H */
