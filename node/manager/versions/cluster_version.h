/* node/manager/versions/cluster_version.h - Raises the cluster's version. Pure.
 *
 * The cluster's version is the oldest release that may run in it. The leader raises it to its own release
 * once nothing can need the last release again: docs/decisions/versions.md. It never falls. */
#ifndef NODE_MANAGER_VERSIONS_CLUSTER_VERSION_H
#define NODE_MANAGER_VERSIONS_CLUSTER_VERSION_H

#include "node/manager/findings/report.h"
#include "node/manager/plan/plan.h"

void cluster_version_reconcile(struct plan *p);

/* Reports nodes that differ in their versions or are too old, and whatever else prevents the raise. */
void cluster_version_check(const struct store *s, struct cluster_health *out);

#endif /* NODE_MANAGER_VERSIONS_CLUSTER_VERSION_H */
