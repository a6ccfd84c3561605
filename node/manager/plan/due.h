/* node/manager/plan/due.h - Lets a reconciler wait for a time. Pure. */
#ifndef NODE_MANAGER_PLAN_DUE_H
#define NODE_MANAGER_PLAN_DUE_H

#include "node/manager/plan/plan.h"

/* True if that time has come. Otherwise it requests a pass for then. */
static inline bool plan_is_due(struct plan *p, wall_ns when)
{
    if (p->now.wall < when)
        plan_wake_at(p, when);
    return p->now.wall >= when;
}

#endif /* NODE_MANAGER_PLAN_DUE_H */
