/* node/manager/liveness/conditions.h - The leader decides the conditions of nodes from the evidence. Pure.
 *
 *     none -> present -> over -> none     after a good minute, which doubles with each relapse
 *                ^---------'
 *
 * Invariants:
 *   - Only a ready node has conditions.
 *   - A condition keeps its beginning and its first evidence, so one that lasts writes nothing.
 *   - A condition that is over only makes the scheduler avoid the node.
 *   - While most ready nodes refuse tasks, no task is moved: the observer may be what is broken.
 *   - All waits are by this leader's monotonic clock. A new leader begins them again. */
#ifndef NODE_MANAGER_LIVENESS_CONDITIONS_H
#define NODE_MANAGER_LIVENESS_CONDITIONS_H

#include "node/manager/liveness/liveness.h"

struct conditions {      /* starts as zeros */
    struct omap by_node; /* what was seen of each */
};

void conditions_clear(struct conditions *c);
void conditions_forget(struct conditions *c, const struct id *node); /* it was removed */

/* The node has read this time from its clock just now. */
void conditions_saw_clock(struct conditions *c, const struct id *node, wall_ns time, mono_ns now);

/* False if most ready nodes have another time than this leader, or have yet to say. */
bool conditions_trust_own_clock(struct conditions *c, const struct plan *p);

/* The node of `t` reports a later state. Seeing one report twice changes nothing.
 * Returns whether the report may change the node's conditions. */
bool conditions_saw_task(struct conditions *c, struct plan *p, const struct task *t,
                         const struct task_status *next);

/* Writes the conditions that have changed. */
void conditions_reconcile(struct conditions *c, const struct liveness *l, struct plan *p);

#endif /* NODE_MANAGER_LIVENESS_CONDITIONS_H */
