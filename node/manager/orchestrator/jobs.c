/* Reconciles the tasks of jobs. A job has slots like any other service, one for each node if the
 * job is global. A slot is done once its live task has completed. Unlike in other services, only a
 * limited number of slots work at a time, and a new iteration (run) of the job ends the tasks of
 * the previous iteration. */
#include "node/manager/orchestrator/service.h"

static bool is_current(const struct service *s, const struct task *t)
{
    return t->job_iteration != NULL && t->job_iteration->index == service_iteration(s);
}

/* Returns whether the job's task may have started. Being assigned is enough, because a node that is
 * cut off may have started the task without reporting that. */
static bool may_have_begun(const struct task *t)
{
    return t->desired_state == TASK_COMPLETE && t->status.state >= TASK_ASSIGNED;
}

bool jobs_run_once(const struct service *s, const struct task *t)
{
    const struct restart_policy *policy = s->spec.task.restart;

    return may_have_begun(t) && policy != NULL && policy->condition == RESTART_NONE;
}

/* A node that shuts down would end the task anyway. So a task on such a node is not left to finish
 * if it may be repeated, and its repetition begins at once. */
bool jobs_may_finish(struct plan *p, const struct service *s, const struct task *t)
{
    const struct node *n = plan_get_node(p, &t->node_id);

    return jobs_run_once(s, t) ||
           (may_have_begun(t) && !task_is_dead(p, t) && n != NULL && !n->description.is_departing);
}

void jobs_retire(struct plan *p, const struct service *s)
{
    struct tasks_view tasks;

    if (!service_is_job(&s->spec) && !s->skips_run)
        return;
    tasks = plan_tasks_of_service(p, &s->id);
    for (size_t i = 0; i < tasks.count; i++) {
        struct id id = tasks.items[i]->id;

        if (is_current(s, tasks.items[i]))
            continue;
        /* A task that may have begun stays in the history, because its log shows how far it got. */
        task_shut(p, &id,
                  tasks.items[i]->status.state >= TASK_ASSIGNED ? TASK_SHUTDOWN : TASK_REMOVE);
    }
}

/* Counts the slots whose work is under way. A slot whose task has failed for good is neither under
 * way nor done: it gets no new task, but does not keep other slots from starting. */
static uint64_t count_open(const struct slots *slots)
{
    uint64_t open = 0;

    for (size_t i = 0; i < slots->count; i++)
        open += !id_is_none(&slots->items[i].live) && !slots->items[i].is_done &&
                !slots->items[i].live_is_dead;
    return open;
}

void jobs_reconcile(struct plan *p, const struct service *s, struct slots *slots)
{
    const struct replicated_job *job = s->spec.mode.replicated_job;
    uint64_t limit = job->max_concurrent == NULL ? 1 : *job->max_concurrent;
    uint64_t total = job->total_completions == NULL ? limit : *job->total_completions;
    uint64_t open;

    service_restart_dead(p, s, slots);
    open = count_open(slots);
    if (open < limit)
        service_open_slots(p, s, slots, total, limit - open);
}
