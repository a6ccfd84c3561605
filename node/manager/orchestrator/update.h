/* node/manager/orchestrator/update.h - Decides which tasks an update of their service has to replace. Pure.
 *
 * A task runs its service's spec as of its creation. A later change of the service replaces it only
 * if it makes a difference to the task:
 *   - the specs are compared with their defaults filled in: clients that write out every default
 *     replace nothing;
 *   - a change of the placement concerns only tasks whose node does not suit any more. */
#ifndef NODE_MANAGER_ORCHESTRATOR_UPDATE_H
#define NODE_MANAGER_ORCHESTRATOR_UPDATE_H

#include "node/shared/object/node.h"
#include "node/shared/object/service.h"
#include "node/shared/object/task.h"

/* Whether tasks of `a` would have to be replaced for `b`, wherever they are placed. */
bool update_specs_differ(const struct task_spec *a, const struct task_spec *b);

/* How long a new task runs before the next one may be replaced without an update: the longer of the
 * update delay and the monitor time. */
int64_t update_pause(const struct service *s);

/* Of the service's updates, or of its rollback while that lasts. A deadline of 0 is none. */
int64_t update_monitor(const struct service *s);
int64_t update_delay(const struct service *s);
int64_t update_deadline(const struct service *s);

static inline enum update_state update_state_of(const struct service *s)
{
    return s->update_status == NULL ? UPDATE_NONE : s->update_status->state;
}

static inline bool update_is_rolling_back(const struct service *s)
{
    return update_state_of(s) == UPDATE_ROLLBACK_STARTED ||
           update_state_of(s) == UPDATE_ROLLBACK_PAUSED;
}

struct plan;

/* True while the row of a task may be from before a blackout. The wait counts as progress. */
bool update_awaits_nodes(struct plan *p, const struct service *s);
bool update_starts_first(const struct service *s);
bool update_is_running(const struct service *s); /* or a rollback; `s` may be NULL */
size_t update_parallelism(const struct service *s);
/* The same for any settings, which may be NULL, and ports. */
bool update_config_starts_first(const struct update_config *config, const struct port_list *ports);
bool update_ignores_failures(const struct service *s);
bool update_tolerates_failures(const struct service *s); /* all, or a ratio */

/* Users may give any length of time. */
static inline wall_ns update_later(wall_ns at, int64_t by)
{
    return at > INT64_MAX - by ? INT64_MAX : at + by;
}

/* `n` is the task's node; NULL: it has none yet, or it is gone. What GET /tasks shows with the filter
 * _up-to-date=true are the tasks that are not dirty. */
bool update_is_dirty(const struct service *s, const struct task *t, const struct node *n);

#endif /* NODE_MANAGER_ORCHESTRATOR_UPDATE_H */
