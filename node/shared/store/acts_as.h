/* node/shared/store/acts_as.h - Names the service whose rights a task has. Pure. */
#ifndef NODE_SHARED_STORE_ACTS_AS_H
#define NODE_SHARED_STORE_ACTS_AS_H

#include "node/shared/object/one_off.h"
#include "node/shared/store/store.h"

/* The name under which the task uses volumes and passes network rules. That is its own service's, except for
 * a one-off command. Borrowed. */
static inline const char *task_acts_as(const struct store *store, const struct task *t)
{
    const struct service *job = task_is_one_off(t) ? store_service(store, &t->service_id) : NULL;
    const struct service *s = job == NULL ? NULL : store_service(store, &job->checks);

    return s == NULL ? t->service_name : s->spec.name;
}

#endif /* NODE_SHARED_STORE_ACTS_AS_H */
