/* node/manager/plan/invariants.h - Keeps a plan that breaks an invariant out of the log.
 *
 * A new leader computes the same plan from the same store, so a CHECK would stop one manager after
 * the other. A plan that would cost data is therefore refused: plan_finish() fails with -ECANCELED,
 * the error is logged, and the cluster stays as it is. Test builds abort instead. */
#ifndef NODE_MANAGER_PLAN_INVARIANTS_H
#define NODE_MANAGER_PLAN_INVARIANTS_H

#include "base/invariant.h"
#include "node/manager/plan/plan.h"

/* Refuses the plan unless `condition` holds. `subject` is the name of the volume concerned. While
 * the cause lasts, the leader makes no plan at all, so use this only to protect data. */
#define PLAN_REQUIRE(p, subject, condition)                                                \
    ((condition) || (p)->err != 0 ? (void)0                                                \
     : DCHECK_IS_ON               ? check_failed(__FILE__, __LINE__, #condition, __func__) \
                                  : plan_refuse(p, subject, #condition))

void plan_refuse(struct plan *p, const char *subject, const char *condition);

/* Compares each object that the plan changes with the stored object. plan_finish() calls this. */
void plan_check_invariants(struct plan *p);

#endif /* NODE_MANAGER_PLAN_INVARIANTS_H */
