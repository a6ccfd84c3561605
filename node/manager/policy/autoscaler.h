/* node/manager/policy/autoscaler.h - The autoscaler collects the load of tasks, and changes the replicas of
 * their services to match it. Pure.
 *
 * Measurements stay in the leader's memory; only decisions go into the log. A new leader starts
 * without any, and changes nothing until it has them. */
#ifndef NODE_MANAGER_POLICY_AUTOSCALER_H
#define NODE_MANAGER_POLICY_AUTOSCALER_H

#include "node/manager/plan/plan.h"
#include "node/manager/plan/timers.h"

/* Zeros are a valid state. */
struct autoscaler {
    struct omap samples; /* task id -> struct sample *, owned */
    struct omap watches; /* service id -> struct watch *, owned */
    struct timers due;   /* services */
};

void autoscaler_clear(struct autoscaler *a);
void autoscaler_changed(struct autoscaler *a, const struct store_change *c);

/* Ignores what is not about a measured task of that node. */
void autoscaler_measured(struct autoscaler *a, const struct store *s, const struct id *node,
                         const struct task_load *load, mono_ns now);

/* After the service was reconciled: starts or stops measuring its tasks. */
void autoscaler_reconcile(struct autoscaler *a, struct plan *p, const struct service *s);

/* Returns when it is due again. */
mono_ns autoscaler_pass(struct autoscaler *a, struct plan *p);

#endif /* NODE_MANAGER_POLICY_AUTOSCALER_H */
