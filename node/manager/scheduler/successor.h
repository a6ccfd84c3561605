/* node/manager/scheduler/successor.h - Says which spec the next task of a slot gets, and whether a
 * node could take it. Pure.
 *
 * An update is held while its next task would fit on no node. It then stops no task. */
#ifndef NODE_MANAGER_SCHEDULER_SUCCESSOR_H
#define NODE_MANAGER_SCHEDULER_SUCCESSOR_H

#include "node/manager/scheduler/schedule.h"

/* Returns the obstacle of a held update, borrowed from its message, or NULL. `s` may be NULL. */
const char *update_obstacle(const struct service *s);

/* Whether the obstacle is a member, and not that a new task would fit on no node. */
bool update_awaits_member(const struct service *s);

/* Whether the service's spec has failed or cannot run, so that repairs must not spread it. */
bool update_is_halted(const struct service *s);

/* Returns the service as a repair of the task `old` has to see it: while the update is halted, with
 * that task's spec. The result borrows from both. `old` may be NULL. */
struct service service_for_repair(const struct service *s, const struct task *old);

/* Whether a node could take a task of the service's spec once `old` has stopped, if need be in
 * exchange with other held updates. If not, `why` names
 * the obstacle and the way out. */
bool schedule_fits_successor(struct plan *p, const struct service *s, const struct task *old,
                             struct errmsg *why);

/* Appends a warning if an update to `spec` would be held, or stop a global service everywhere.  -ENOMEM */
NODISCARD int successor_warn(const struct store *store, const struct service_spec *spec,
                             struct str_list *out);

#endif /* NODE_MANAGER_SCHEDULER_SUCCESSOR_H */
