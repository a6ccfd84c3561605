/* node/shared/object/task_order.h - Reads and writes a task's `order`: docs/formats/dispatch.md. Its lowest byte is
 * an enum task_order, and the others have the details. It is 0 without an order. Pure. */
#ifndef NODE_SHARED_OBJECT_TASK_ORDER_H
#define NODE_SHARED_OBJECT_TASK_ORDER_H

#include "node/shared/object/task.h"

struct order_parts {
    enum task_order kind;
    bool
        is_of_node; /* a stop without a grant: it lasts only while the task's node may keep the task */
    uint8_t signal;    /* in place of the stop signal; 0: none */
    uint8_t container; /* the number of the container that gets `signal` */
};

static inline struct order_parts task_order_of(const struct task *t)
{
    return (struct order_parts){ .kind = (enum task_order)(t->order & 0xff),
                                 .is_of_node = (t->order & 0x100) != 0,
                                 .signal = (uint8_t)(t->order >> 16),
                                 .container = (uint8_t)(t->order >> 24) };
}

static inline uint32_t task_order_pack(struct order_parts o)
{
    return (uint32_t)o.kind | (uint32_t)o.is_of_node << 8 | (uint32_t)o.signal << 16 |
           (uint32_t)o.container << 24;
}

static inline bool task_is_kept_stopped(const struct task *t)
{
    return task_order_of(t).kind == TASK_ORDER_STOP;
}

#endif /* NODE_SHARED_OBJECT_TASK_ORDER_H */
