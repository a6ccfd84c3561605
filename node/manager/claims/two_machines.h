/* node/manager/claims/two_machines.h - Prevents split brain in a cluster of one manager and
 * one worker. The two copies of a mirrored volume must not be written independently. Pure.
 *
 * While the manager is lost, a user may let the worker continue as a new cluster (`shoal recover
 * --take-over`). The old manager is a quorum by itself, so it could resume writing when it returns.
 * Two rules prevent that:
 *
 *   - After a boot, the manager mounts a mirrored volume only once the worker has reported, or a
 *     user has removed the worker. A manager that had marked the worker down before the boot was
 *     already running alone, and goes on; only the next rule applies to it.
 *   - A manager that was only cut off keeps its volumes mounted, because it cannot tell its own
 *     isolation from the loss of the worker. But it keeps dialling the worker. As soon as the
 *     worker answers as a node of another cluster, the manager stops all its tasks.
 *
 * The manager records whether each copy is in sync. A copy is "in doubt" if that record may be
 * outdated. */
#ifndef NODE_MANAGER_CLAIMS_TWO_MACHINES_H
#define NODE_MANAGER_CLAIMS_TWO_MACHINES_H

#include "node/manager/claims/claims.h"

/* Returns the worker of a two-node cluster, if that worker has a copy of the mirrored volume `v`
 * and runs a version of Shoal that can take over. Otherwise returns NULL. */
const struct node *two_machines_worker(const struct store *s, const struct volume *v);

/* Returns whether changes to the mirroring of `v`, such as a failover, must wait for the worker. A
 * manager that has just started does not know whether the worker has taken over meanwhile. The wait
 * ends when the worker reports or is marked down. */
bool two_machines_await_worker(const struct plan *p, const struct volume *v);

#endif /* NODE_MANAGER_CLAIMS_TWO_MACHINES_H */
