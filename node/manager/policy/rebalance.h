/* node/manager/policy/rebalance.h - The rebalancer moves tasks to nodes that have joined or returned. Pure.
 *
 * When a node has taken tasks for the cluster's delay without a change, every service is queued. A
 * service leaves the queue when no move improves its spread (best_move.h), so an even cluster costs
 * nothing. A new leader waits for the same delay and then queues them all. */
#ifndef NODE_MANAGER_POLICY_REBALANCE_H
#define NODE_MANAGER_POLICY_REBALANCE_H

#include "node/manager/orchestrator/service.h"
#include "node/manager/plan/timers.h"

#define REBALANCE_PAUSE_NS (INT64_C(600) * 1000000000) /* of a service, after a move failed */

/* Why tasks of such a service never move: "it mounts a volume". NULL: they may. */
const char *rebalance_obstacle(const struct service_spec *spec);

/* Zeros are a valid state. */
struct rebalancer {
    struct timers changed;  /* nodes, since the last pass */
    struct timers unsteady; /* nodes, by the time of their last change */
    struct timers queue;    /* services */
    bool has_queued_all;
    mono_ns started, rests_until;
};

void rebalancer_clear(struct rebalancer *r);
void rebalancer_changed(struct rebalancer *r, const struct store_change *c);

/* After the services were reconciled: starts at most one move, or one exchange between full nodes. Returns when it is due again. */
mono_ns rebalancer_pass(struct rebalancer *r, struct plan *p, struct allocator *a,
                        struct schedule **schedule);

#endif /* NODE_MANAGER_POLICY_REBALANCE_H */
