/* node/manager/control/plan/two_machines.h - In a cluster of one manager and one worker, keeps the two
 * machines from each writing to their own copy of a mirrored volume. Pure.
 *
 * While the manager is lost, a user may let the worker take over, as a new cluster. A manager that
 * returns still has its quorum, so two rules stop it:
 *
 *   - After a boot, the manager mounts a mirrored volume only once the worker has reported, or a user
 *     has removed the worker. This also holds if the worker was already down before the boot.
 *   - A manager that was only cut off keeps its volumes mounted, because it cannot tell its own isolation
 *     from the loss of the worker. But it keeps dialling the worker, and stops all commits as soon
 *     as the worker answers as a node of another cluster. */
#ifndef NODE_MANAGER_CONTROL_PLAN_TWO_MACHINES_H
#define NODE_MANAGER_CONTROL_PLAN_TWO_MACHINES_H

#include "node/manager/control/plan/plan.h"

/* Returns the worker of a cluster of two nodes, if it has one of the volume's two copies, and otherwise NULL. */
const struct node *two_machines_worker(const struct store *s, const struct volume *v);

/* Whether the volume's two_machines_worker() has not reported since the manager started, but does
 * not count as down yet. */
bool two_machines_await_worker(const struct plan *p, const struct volume *v);

/* Call when a node is marked down without having reported. If it is the two_machines_worker(), it
 * may have continued alone, so its copies of volumes are marked as in doubt. */
void two_machines_doubt_copies(struct plan *p, const struct id *node);

/* Call for a node that was down before the manager started. Does nothing unless it is the
 * two_machines_worker(). Its status message then says that it is absent, until it returns. Where it
 * is a volume's holder, its copy is marked as in doubt. */
void two_machines_note_absence(struct plan *p, const struct id *node);

/* Call when the holder cannot continue without a change of the in-sync list. If the mirror is on a
 * worker that is marked as absent, marks the mirror as in doubt. */
void two_machines_doubt_mirror(const struct plan *p, struct volume *v);

/* Whether the worker has proved to the manager that it has taken over. */
bool two_machines_has_taken_over(const struct store *s, const struct node *worker);

/* Call for a node that is down. If it has taken over, its copies of volumes are marked as in doubt,
 * and those volumes take no more commits on the manager's copy alone. */
void two_machines_fence(struct plan *p, const struct id *node);

/* Returns the worker if it is down and a volume waits for it, and otherwise NULL. It may then serve the clients, so the
 * manager leaves the floating addresses alone. */
const struct node *two_machines_rival(const struct store *s);

#endif /* NODE_MANAGER_CONTROL_PLAN_TWO_MACHINES_H */
