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

/* Returns whether volume `v` must wait because the state of the worker is still unknown. The wait
 * begins when the manager starts. It ends when the worker reports or is marked down. */
bool two_machines_await_worker(const struct plan *p, const struct volume *v);

/* Call this when a node is marked down without ever having reported to this manager process. If the
 * node is the worker of a two-node cluster, it may have taken over, so this function marks the
 * worker's copies as in doubt. */
void two_machines_doubt_copies(struct plan *p, const struct id *node);

/* Call this for a node that was already down when the manager started. If the node is a worker that
 * could have taken over, this function does two things:
 *   - It sets the worker's `is_absent` flag. The flag stays set until the worker returns.
 *   - It sets `of_holder.is_in_doubt` on each mirrored volume that the worker holds. */
void two_machines_note_absence(struct plan *p, const struct id *node);

/* Marks the mirror of `v` as in doubt if the mirror is on an absent worker (`is_absent`). That
 * worker may have taken over and written newer data. Call this whenever the volume's holder asks
 * the manager to change the mirror's state. */
void two_machines_doubt_mirror(const struct plan *p, struct volume *v);

/* Call this for each node. It acts only on a worker that is known to have continued alone as a new
 * cluster. It sets the worker's `has_taken_over` flag, pauses the manager's node, and kills the
 * manager's tasks. The pause lasts at least until a user removes the worker or adds a node. */
void two_machines_fence(struct plan *p, const struct id *node);

/* Returns the worker if it has taken over or may have, and otherwise NULL. A takeover is suspected
 * if the worker is unreachable and a mirrored volume is in doubt. The worker could then be serving
 * clients on the floating addresses, so the manager must not assign those addresses. */
const struct node *two_machines_rival(const struct store *s);

#endif /* NODE_MANAGER_CONTROL_PLAN_TWO_MACHINES_H */
