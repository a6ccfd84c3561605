/* node/manager/history/observer.h - Writes into the history what has changed in the cluster. Pure.
 *
 * It compares the present state with the last notices, so a new leader finds whatever the last one has not
 * written down. A finding counts once it has stood for 10 s, and is over once it has been gone as long. */
#ifndef NODE_MANAGER_HISTORY_OBSERVER_H
#define NODE_MANAGER_HISTORY_OBSERVER_H

#include "base/collections/omap.h"
#include "base/prng.h"
#include "node/manager/control/explain/health.h"
#include "node/manager/history/history.h"

struct observer {
    struct history *history;
    struct prng random;
    struct omap waiting; /* findings that have just begun or ended; starts as zeros */
};

struct observation {
    const struct store *store;
    struct id self;
    wall_ns now;
    mono_ns mono;
    bool leads;
    const struct cluster_health *health; /* of a manager that does not lead: only about itself */
    struct operation_list operations;
};

/* Out of memory, a notice is left for the next call. */
void observer_step(struct observer *o, const struct observation *seen);
void observer_deinit(struct observer *o);

/* The leader sends all but the notice that a manager has no leader, which that manager sends. */
bool notice_is_sent_by(const struct notice *n, const struct id *self, bool leads);

bool task_was_out_of_memory(const struct task *t);

#endif /* NODE_MANAGER_HISTORY_OBSERVER_H */
