/* node/manager/reconcile/report_bounds.h - Mends values that a node's report may carry, but that a plan
 * cannot use. Pure. */
#ifndef NODE_MANAGER_RECONCILE_REPORT_BOUNDS_H
#define NODE_MANAGER_RECONCILE_REPORT_BOUNDS_H

#include "node/shared/object/dispatch.h"

/* Brings times into a range in which waits can be added to them, and drops addresses that are too long
 * to be one. A single report must not make every later plan fail. */
void report_bound(struct report *r);

#endif /* NODE_MANAGER_RECONCILE_REPORT_BOUNDS_H */
