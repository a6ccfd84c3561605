/* node/manager/claims/mounters.h - Finds the services that may mount a volume, without a look at
 * the others. Pure.
 *
 * The first question to a plan reads the mounts of all stored services, and the plan keeps the result. */
#ifndef NODE_MANAGER_CLAIMS_MOUNTERS_H
#define NODE_MANAGER_CLAIMS_MOUNTERS_H

#include "node/manager/plan/plan.h"

/* Stored services, in the order of their IDs. Borrowed from the plan's arena. */
struct services_view {
    const struct service **items;
    size_t count;
};

/* Lists each service that names the volume in a mount, also in a sidecar's, or that has a template which
 * may expand to the name. wanted.h tells whether it does. Out of memory: p->err. */
struct services_view services_that_may_mount(struct plan *p, const char *volume);

#endif /* NODE_MANAGER_CLAIMS_MOUNTERS_H */
