/* node/manager/history/observer.h - Writes into the history what has changed in the cluster. Pure.
 *
 * It compares the present state with the last notices, so a new leader finds whatever the last one has not
 * written down. */
#ifndef NODE_MANAGER_HISTORY_OBSERVER_H
#define NODE_MANAGER_HISTORY_OBSERVER_H

#include "base/collections/omap.h"
#include "base/prng.h"
#include "node/manager/explain/health.h"
#include "node/manager/history/history.h"
#include "node/shared/report/report.h"

/* Findings also come and go with time alone, so a step is due after this long even if nothing has changed. */
#define OBSERVER_PAUSE_MAX_NS (30 * NS_PER_S)

struct observer {
    struct history *history;
    struct prng random;
    struct omap waiting; /* findings that have just begun or ended; starts as zeros */
    bool is_waiting;     /* the next step is due sooner than OBSERVER_PAUSE_MAX_NS */
};

struct observation {
    const struct store *store;
    struct id self;
    wall_ns now;
    mono_ns mono;
    bool leads;
    const struct cluster_health
        *health; /* unlimited; of a manager that does not lead: only about itself */
    size_t reported_from, reported_to; /* the range of its findings that are from `survey` */
    const struct survey *survey;       /* the nodes' last reports; NULL: none */
    struct operation_list operations;
    wall_ns started_at; /* of this manager */
};

/* Completes the leader's observation, which has its store, times and survey. The caller owns *health and
 * seen->operations, also after an error.  -ENOMEM */
NODISCARD int observer_collect(const struct observer *o, struct health_view view,
                               struct observation *seen, struct cluster_health *health);

/* Out of memory, a notice is left for the next call. */
void observer_step(struct observer *o, const struct observation *seen);
void observer_deinit(struct observer *o);

/* The leader sends all but the notice that a manager has no leader, which that manager sends. */
bool notice_is_sent_by(const struct notice *n, const struct id *self, bool leads);

/* Adds a finding for each service and standalone container that keeps failing. */
void crashes_check(const struct store *s, const struct history *h, wall_ns now,
                   struct cluster_health *out);

bool task_was_out_of_memory(const struct task *t);

#endif /* NODE_MANAGER_HISTORY_OBSERVER_H */
