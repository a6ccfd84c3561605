/* node/manager/liveness/liveness.h - The leader derives each node's state from what links and gossip
 * report of it. Pure. */
#ifndef NODE_MANAGER_LIVENESS_LIVENESS_H
#define NODE_MANAGER_LIVENESS_LIVENESS_H

#include "node/manager/plan/nodes.h"

struct liveness;

NODISCARD int liveness_new(const struct control_config *cfg, struct liveness **out); /* -ENOMEM */
void liveness_free(struct liveness *l);

/* A new leader knows the liveness of no node: READY nodes stay READY for the grace time. */
void liveness_start(struct liveness *l, mono_ns now);
void liveness_doubt_until(struct liveness *l,
                          uint64_t index);              /* nodes that were last written by then */
void liveness_starved(struct liveness *l, mono_ns now); /* see control_starved() */
void liveness_add(struct liveness *l, const struct id *node, enum control_hearing what,
                  mono_ns now);
void liveness_forget(struct liveness *l, const struct id *node); /* it was removed */

bool liveness_is_alive(const struct liveness *l, const struct id *node);

/* Writes the states that have changed. True: there are some, so any service may be affected. */
bool nodes_reconcile(struct liveness *l, struct plan *p);

#endif /* NODE_MANAGER_LIVENESS_LIVENESS_H */
