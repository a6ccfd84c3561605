/* node/manager/scheduler/fit.h - Asks the scheduler's filters whether a node could run the tasks of a group
 * of volumes. Moves, copies and failovers ask before the data changes its node, since the tasks can only follow. Pure. */
#ifndef NODE_MANAGER_SCHEDULER_FIT_H
#define NODE_MANAGER_SCHEDULER_FIT_H

#include "node/manager/claims/claims.h"
#include "node/manager/scheduler/schedule.h"

enum fit_question {
    FIT_AT_ALL,     /* could they run there once host ports and disk space are free? */
    FIT_NOW,        /* would they start there? */
    FIT_AFTER_LOSS, /* and also together with the other tasks that fail over from their holder? */
};

struct fit {
    enum filter filter;            /* the first that excludes the node; FILTER_COUNT: none */
    const struct service *service; /* whose task it excludes; borrowed */
};

/* Applies the filters to the group's tasks, beside the other tasks that the node keeps running. */
struct fit schedule_fit(struct plan *p, const struct node *n, const struct group *g,
                        enum fit_question question);

/* Whether the node meets the constraints and platforms, whatever its state. `placement` may be NULL. */
bool schedule_allows(const struct placement *placement, const struct node *n);

#endif /* NODE_MANAGER_SCHEDULER_FIT_H */
