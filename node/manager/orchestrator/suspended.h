/* node/manager/orchestrator/suspended.h - Tells whether a service lacks its tasks because it was
 * suspended. Pure.
 *
 * To suspend a service sets `skips_run`, which a rollback also sets for work that must not be repeated.
 * It never does so for a service that is always restarted, which helps if a stored service lacks `is_suspended`. */
#ifndef NODE_MANAGER_ORCHESTRATOR_SUSPENDED_H
#define NODE_MANAGER_ORCHESTRATOR_SUSPENDED_H

#include "node/shared/object/service.h"

static inline bool service_is_suspended(const struct service *s)
{
    return s->skips_run && !service_is_job(&s->spec) &&
           (s->is_suspended || s->spec.task.restart == NULL ||
            s->spec.task.restart->condition == RESTART_ANY);
}

#endif /* NODE_MANAGER_ORCHESTRATOR_SUSPENDED_H */
