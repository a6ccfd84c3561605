/* Limits the history of a service's tasks.
 * Some stopped tasks of each slot are kept, so that users can inspect them. */
#include "node/manager/claims/claims.h"
#include "node/manager/orchestrator/leases.h"
#include "node/manager/orchestrator/service.h"

static bool is_reapable(struct plan *p, const struct task *t)
{
    return t->status.state < TASK_ASSIGNED || (task_is_dead(p, t) && !lease_may_write(p, t));
}

size_t history_limit(const struct plan *p)
{
    const struct cluster *c = store_the_cluster(p->store);

    if (c == NULL || c->spec.orchestration.task_history == NULL)
        return TASK_HISTORY_DEFAULT;
    return *c->spec.orchestration.task_history < 0 ? SIZE_MAX
                                                   : (size_t)*c->spec.orchestration.task_history;
}

static void remove_asked(struct plan *p, const struct id *service_id)
{
    struct tasks_view tasks = plan_tasks_in_focus(p, service_id);

    for (size_t i = 0; i < tasks.count; i++) {
        const struct task *t = tasks.items[i];

        if (task_target(t) == TASK_REMOVE && is_reapable(p, t) && plan_step(p))
            plan_remove(p, OBJECT_TASK, &t->id);
    }
}

/* Returns the ended task that shows where the slot's data is, which must stay in the history until
 * its successor has run. That is the last task that has run or, if none has, the last task that had
 * a claim. Returns NULL if no successor is waiting to run, or if there is no such task with
 * volumes. */
static const struct task *last_with_data(struct plan *p, const struct task *const *tasks,
                                         size_t count)
{
    const struct task *last = NULL;
    bool is_awaited = false;

    for (size_t i = 0; i < count; i++) {
        const struct task *t = tasks[i];

        if (task_is_live(t))
            is_awaited = is_awaited || t->running_since == 0;
        else if (t->running_since != 0 ||
                 (t->volumes.count > 0 && (last == NULL || last->running_since == 0)))
            last = t;
    }
    return is_awaited && last != NULL && volumes_of_task(p, last).count > 0 ? last : NULL;
}

/* Returns whether the task counts as history, and so may be removed. The tasks that a running
 * update began with do not, because the update compares its new tasks with them. `s` may be
 * NULL. */
static bool is_history(struct plan *p, const struct service *s, const struct task *t)
{
    return !task_is_live(t) && !(update_is_running(s) && update_began_with(p, s, t));
}

/* Removes the oldest ended tasks of one slot, so that at most `limit` remain where possible. */
static void trim_slot(struct plan *p, const struct service *s, const struct task *const *tasks,
                      size_t count, size_t limit)
{
    const struct task *kept;
    size_t ended = 0;

    if (count <= limit)
        return;
    kept = last_with_data(p, tasks, count);
    for (size_t i = 0; i < count; i++)
        ended += is_history(p, s, tasks[i]);
    for (size_t i = 0; i < count && ended > limit; i++)
        if (tasks[i] != kept && is_history(p, s, tasks[i]) && is_reapable(p, tasks[i]) &&
            plan_step(p)) {
            plan_remove(p, OBJECT_TASK, &tasks[i]->id);
            ended--;
        }
}

void history_trim(struct plan *p, const struct id *service_id)
{
    const struct service *s = plan_get_service(p, service_id);
    size_t limit = history_limit(p);
    struct tasks_view tasks;

    remove_asked(p, service_id);
    if (limit == SIZE_MAX)
        return;
    if (update_is_running(s))
        /* An update needs a slot's last ended task to see that the slot has failed. */
        limit = MAX(limit, 1u);
    tasks = tasks_sort_by_slot(p, plan_tasks_in_focus(p, service_id));
    for (size_t i = 0, end; i < tasks.count; i = end) {
        end = slot_end(&tasks, i);
        trim_slot(p, s, tasks.items + i, end - i, limit);
    }
}
