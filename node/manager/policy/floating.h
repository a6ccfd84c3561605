/* node/manager/policy/floating.h - Gives each floating address to a node that can hold it. Pure.
 *
 * An address leaves its holder only for another node, and never returns by itself: each move breaks the
 * connections to it. */
#ifndef NODE_MANAGER_POLICY_FLOATING_H
#define NODE_MANAGER_POLICY_FLOATING_H

#include "node/manager/liveness/liveness.h"
#include "node/manager/plan/nodes.h"

void floating_reconcile(struct plan *p, const struct liveness *l);

const struct floating_address *floating_named(const struct store *s,
                                              const char *name); /* NULL: none */

/* Done once its holder has it, and alone. `out` says how it stands, without its name. */
enum outcome_state floating_outcome(const struct store *s, const struct floating_address *a,
                                    struct errmsg *out);

/* True if a node other than its holder could take it. Else `why` gives one node's reason. */
bool floating_has_spare(const struct store *s, const struct floating_address *a,
                        struct errmsg *why);

/* Simulates the loss of the node that holds the address. Returns the node that would take over, or
 * NULL with the reason in `why`. The caller must have marked the holder as down in `p`, and must
 * never commit that plan. */
const struct node *floating_rehearse_move(const struct plan *p, const struct floating_address *a,
                                          struct errmsg *why);

#endif /* NODE_MANAGER_POLICY_FLOATING_H */
