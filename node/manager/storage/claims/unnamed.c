/* Finds the data that a task has in volumes without a name, such as those that its image declares. */
#include <string.h>

#include "node/manager/plan/nodes.h"
#include "node/manager/storage/storage.h"

/* Returns whether the task's anonymous volumes hold data that must not be lost. Only replicated
 * services with `survive: true` are considered. The data matters in two cases:
 * - The task is running.
 * - The task has stopped on a drained node, and is still up to date. It is outdated after a forced
 *   update or a change of the container spec, which would have replaced its anonymous volumes even
 *   without the drain. */
static bool has_present_data(const struct node *n, const struct service *s, const struct task *t)
{
    if (s == NULL || s->pending_delete || !service_is_to_survive(&s->spec) ||
        service_is_job(&s->spec) || service_is_global(&s->spec) || t->status.container == NULL ||
        t->spec.container == NULL || s->spec.task.container == NULL)
        return false;
    return t->status.state == TASK_RUNNING ||
           (t->status.state == TASK_SHUTDOWN && node_is_drained(n) &&
            t->spec.force_update == s->spec.task.force_update &&
            fields_equal(&task_container_type, t->spec.container, s->spec.task.container));
}

static bool is_cache_at(const struct mount_list *mounts, const char *path)
{
    for (size_t i = 0; i < mounts->count; i++)
        if (strcmp(str_or_empty(mounts->items[i].target), path) == 0)
            return mounts->items[i].read_only || mount_is_cache(&mounts->items[i]);
    return false;
}

/* Returns the mount path of one of the task's anonymous volumes, or NULL if there is none. Caches
 * and read-only mounts are ignored. The path is unknown for a sidecar's volume, and if the stored
 * status lacks it. The result is then a description to print in place of the path. */
static const char *unnamed_path(const struct task *t)
{
    const struct container_status *status = t->status.container;

    for (size_t i = 0; i < status->volumes.count; i++)
        if (!is_cache_at(&t->spec.container->mounts, status->volumes.items[i].key))
            return status->volumes.items[i].key;
    return status->sidecar_has_volumes || (status->has_volumes && status->volumes.count == 0)
               ? "a VOLUME path of its image"
               : NULL;
}

const char *task_unnamed_data(const struct node *n, const struct service *s, const struct task *t)
{
    return has_present_data(n, s, t) ? unnamed_path(t) : NULL;
}
