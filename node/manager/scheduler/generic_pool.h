/* node/manager/scheduler/generic_pool.h - Keeps track of those generic resources of one node, such
 * as GPUs, that no task holds. Pure. */
#ifndef NODE_MANAGER_SCHEDULER_GENERIC_POOL_H
#define NODE_MANAGER_SCHEDULER_GENERIC_POOL_H

#include "node/manager/plan/plan.h"

struct generic_pool {
    struct generic_resource_list offered; /* borrowed from the node */
    int64_t *left;                        /* of each of them; in the plan's arena */
};

/* Everything is free. Allocates only for a node that offers something; errors go to p->err. */
void generic_pool_init(struct generic_pool *pool, struct plan *p, const struct node *n);

/* Subtracts what is assigned to the task. */
void generic_pool_take(struct generic_pool *pool, const struct task *t);

int64_t generic_pool_left(const struct generic_pool *pool, const char *kind);

/* The first reservation of the task for which too little is left; NULL: none. */
const struct generic_resource *generic_pool_lacks(const struct generic_pool *pool,
                                                  const struct task *t);

/* Fills t->assigned_generic from a pool that lacks nothing; errors go to p->err. */
void generic_pool_assign(const struct generic_pool *pool, struct plan *p, struct task *t);

#endif /* NODE_MANAGER_SCHEDULER_GENERIC_POOL_H */
