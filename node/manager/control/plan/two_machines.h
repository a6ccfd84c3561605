/* node/manager/control/plan/two_machines.h - In a cluster of one manager and one worker, keeps the
 * two machines from each writing to their own copy of a mirrored volume. Pure.
 *
 * While the manager is lost, a user may let the worker take over, as a new cluster. The old manager
 * is a quorum by itself, so it could resume writing when it returns. Two rules prevent that:
 *
 *   - After a boot, the manager mounts a mirrored volume only once the worker has reported, or a
 *     user has removed the worker. This also holds if the worker was already down before the boot.
 *   - A manager that was only cut off keeps its volumes mounted, because it cannot tell its own
 *     isolation from the loss of the worker. But it keeps dialling the worker. As soon as the
 *     worker answers as a node of another cluster, the manager stops all its tasks.
 *
 * Below, a copy is "in doubt" if the manager's record of whether it is in sync may be outdated. */
#ifndef NODE_MANAGER_CONTROL_PLAN_TWO_MACHINES_H
#define NODE_MANAGER_CONTROL_PLAN_TWO_MACHINES_H

#include "node/manager/control/plan/plan.h"

/* Returns the worker of a two-node cluster, if that worker has a copy of the mirrored volume `v`
 * and is new enough to take over. Otherwise returns NULL. */
const struct node *two_machines_worker(const struct store *s, const struct volume *v);

/* Returns whether volume `v` must wait for news from the worker (see two_machines_worker()). That
 * is the case while the worker has neither reported since the manager started nor been marked
 * down. */
bool two_machines_await_worker(const struct plan *p, const struct volume *v);

/* Call this when a node is marked down without ever having reported to this manager process. If the
 * node is the worker of a two-node cluster, it may have taken over, so this function marks the
 * worker's copies as in doubt. */
void two_machines_doubt_copies(struct plan *p, const struct id *node);

/* Call this for a node that was already down when the manager started. Does nothing unless the node
 * is a worker that could have taken over. Sets that worker's `is_absent` flag, which stays set
 * until the worker returns. For each volume that the worker holds, marks the worker's copy as in
 * doubt. */
void two_machines_note_absence(struct plan *p, const struct id *node);

/* Call this when the holder of `v` reports that its mirror's state has to change. If the mirror is
 * on a worker that has `is_absent` set, that worker may have taken over and written newer data.
 * This function then marks the mirror as in doubt. */
void two_machines_doubt_mirror(const struct plan *p, struct volume *v);

/* Call this for each node. If the node has proved that it has taken over, this function
 * records that fact, pauses the manager's node, and kills the tasks there. The manager stays paused
 * at least until a user removes the worker or adds a node. */
void two_machines_fence(struct plan *p, const struct id *node);

/* Returns the worker if it has taken over or may have, and otherwise NULL. A takeover is suspected
 * if the worker is unreachable and a mirrored volume is in doubt. The worker could then be serving
 * clients on the floating addresses, so the manager must not assign those addresses. */
const struct node *two_machines_rival(const struct store *s);

#endif /* NODE_MANAGER_CONTROL_PLAN_TWO_MACHINES_H */
