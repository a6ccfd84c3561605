/* node/manager/policy/policies.h - Policies are what the leader does without a request; this file runs them
 * when they are due. Private to control.
 *
 * Rebalancing, autoscaling and the removal of replaced secrets have timers of their own: they mostly
 * find nothing to do, and then no service is reconciled. Zeros are the state of a new leader. */
#ifndef NODE_MANAGER_POLICY_POLICIES_H
#define NODE_MANAGER_POLICY_POLICIES_H

#include "node/manager/policy/autoscaler.h"
#include "node/manager/policy/rebalance.h"

struct policies {
    struct rebalancer rebalancer;
    struct autoscaler autoscaler;
    struct timers replaced; /* secrets and configs */
    bool knows_replaced;    /* all of them have a timer */
    mono_ns deadline;
};

void policies_clear(struct policies *all);
void policies_changed(struct policies *all, const struct store_change *c);

/* A reconcile pass: policies_reconcile follows each service that is reconciled; policies_pass comes last and
 * sets `deadline`. */
void policies_reconcile(struct policies *all, struct plan *p, const struct id *service);
void policies_pass(struct policies *all, struct plan *p, struct allocator *a,
                   struct schedule **schedule);

#endif /* NODE_MANAGER_POLICY_POLICIES_H */
