/* node/manager/reconcile/partial.h - Decides which slots of a large service a pass looks at:
 * docs/decisions/partial-passes.md. Pure.
 *
 * Terms:
 *   - A full pass looks at all slots of a service.
 *   - A partial pass looks at the slots in its focus, and knows the other slots only by their sums.
 *
 * Invariant: a partial pass that has steps left at its end has made the plan that a full pass would
 * have made. The cluster's simulator compares the two. */
#ifndef NODE_MANAGER_RECONCILE_PARTIAL_H
#define NODE_MANAGER_RECONCILE_PARTIAL_H

#include "node/manager/reconcile/slot_cache.h"

#define PARTIAL_FROM_REPLICAS 256 /* below that, a full pass is as quick */
#define PARTIAL_STEPS_MAX     128 /* tasks that one partial pass creates, starts, stops or removes */

enum pass_kind {
    PASS_FULL,
    PASS_PARTIAL,
    PASS_POSTPONED, /* its time has gone into refreshing facts */
};

struct partial_pass {
    struct focus focus;
    struct other_slots others;
    bool leaves_steps; /* to a next pass, because more slots need one than fit into the focus */
};

/* For PASS_PARTIAL it fills `out`, which borrows from the cache and the plan. It then also requests a pass
 * for when a slot outside the focus needs one. */
enum pass_kind partial_prepare(struct slot_caches *all, struct plan *p, const struct id *service,
                               uint64_t from_replicas, struct partial_pass *out);

#endif /* NODE_MANAGER_RECONCILE_PARTIAL_H */
