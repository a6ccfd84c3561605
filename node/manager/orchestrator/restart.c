/* Decides whether and when a slot gets a new task after its task has stopped. This is Docker's
 * restart policy, with exponential back-off added.
 *
 * Terms:
 *   - The restart count is the number of attempts that a slot has used. Each task passes the count
 *     on to its replacement. It is compared with `max_attempts`, and determines the back-off.
 *   - A task was interrupted if it was stopped from outside or by a fault of its machine.
 *
 * Invariants:
 *   - A task that fails soon after its start doubles the delay, up to DELAY_MAX, so that a crash
 *     loop does not load the cluster. After a task that succeeded or ran for RAN_WELL, the
 *     configured delay applies.
 *   - The back-off never shortens the configured delay.
 *   - An interrupted task uses no attempt and causes no back-off, because its program is not at
 *     fault.
 *   - A task's `order` overrides the policy, also if its node is lost. But a stop without a grant
 *     ends when that node can no longer keep the task.
 *   - The failures of one spec do not delay the first task of another spec. */
#include "base/time/backoff.h"
#include "node/manager/orchestrator/service.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/scheduler/successor.h"
#include "node/shared/object/task_order.h"

#define DELAY_MAX    (INT64_C(300) * 1000000000)
#define INTERVAL_MIN (INT64_C(60) * 1000000000) /* a delay this long makes a service periodic */
#define RAN_WELL     (INT64_C(60) * 1000000000)

static bool condition_holds(enum restart_condition condition, enum task_state state)
{
    switch (condition) {
    case RESTART_ANY:
        return true;
    case RESTART_ON_FAILURE:
        return state != TASK_COMPLETE;
    case RESTART_NONE:
        return false;
    }
    return false;
}

static int64_t delay_of(const struct service *s)
{
    const struct restart_policy *policy = s->spec.task.restart;

    return policy == NULL || policy->delay == NULL ? RESTART_DELAY_DEFAULT_NS
                                                   : MAX(*policy->delay, 0);
}

/* Returns the delay before attempt number `count`, where the first attempt is 1. */
static int64_t back_off(int64_t delay, uint64_t count)
{
    return (int64_t)backoff_doubling((mono_ns)delay, (mono_ns)MAX(delay, DELAY_MAX), count);
}

bool restart_is_interval(const struct service *s)
{
    return delay_of(s) >= INTERVAL_MIN;
}

/* Returns the start time for the replacement of task `t`, which is still waiting for its own start.
 * The replacement inherits the rest of the configured delay, or moving a periodic task would make
 * it run early. The back-off is not inherited, because the task may work on another node. */
struct restart restart_inherit(const struct plan *p, const struct service *s, const struct task *t)
{
    wall_ns at = MIN(t->start_after, update_later(t->created_at, delay_of(s)));

    if (at <= p->now.wall)
        return (struct restart){ 0 };
    return (struct restart){ .allowed = true, .at = at, .count = t->restart_count };
}

uint64_t restart_attempts_max(const struct service *s)
{
    const struct restart_policy *policy = s->spec.task.restart;

    return policy == NULL || policy->max_attempts == NULL ? 0 : *policy->max_attempts;
}

/* Returns whether the restart count is reset after task `dead`. The rules are:
 * - If the policy has a `window`, a task that has run for that long resets the count.
 * - If attempts are limited, nothing else resets the count, or the limit might never be reached.
 * - If attempts are unlimited, the count only drives the back-off. A task that has succeeded resets
 *   it. Without a window, a task that has run for RAN_WELL resets it too. */
static bool starts_over(const struct service *s, const struct task *dead)
{
    const struct restart_policy *policy = s->spec.task.restart;
    int64_t window = policy == NULL || policy->window == NULL ? 0 : *policy->window;

    if (restart_attempts_max(s) == 0 && dead->status.state == TASK_COMPLETE)
        return true;
    if (window != 0)
        return task_run_time(dead) >= window;
    return restart_attempts_max(s) == 0 && task_run_time(dead) >= RAN_WELL;
}

/* Returns whether the task's replacement will have another spec, because the service was updated. */
static bool is_outdated(const struct service *s, const struct task *t)
{
    return t->spec_version != s->spec_version && !update_is_halted(s) &&
           update_specs_differ(&t->spec, &s->spec.task);
}

static uint64_t count_after(const struct service *s, const struct task *dead)
{
    return (starts_over(s, dead) ? 0 : dead->restart_count) + !task_was_interrupted(&dead->status);
}

bool restart_is_allowed(const struct service *s, const struct task *ended)
{
    const struct restart_policy *policy = s->spec.task.restart;
    const uint64_t max = restart_attempts_max(s);

    if (ended->order != TASK_ORDER_NONE)
        return !task_is_kept_stopped(ended);
    return condition_holds(policy == NULL ? RESTART_ANY : policy->condition, ended->status.state) &&
           (max == 0 || count_after(s, ended) <= max);
}

static bool has_stop_lapsed(struct plan *p, const struct service *s, const struct task *t)
{
    const struct node *n = plan_get_node(p, &t->node_id);

    return task_order_of(t).is_of_node &&
           (n == NULL || node_is_down(n) || !service_suits_node(s, n));
}

struct restart restart_decide(struct plan *p, const struct service *s, const struct task *dead)
{
    bool counts = !task_was_interrupted(&dead->status);
    bool backs_off =
        counts && dead->status.state != TASK_COMPLETE && task_run_time(dead) < RAN_WELL;
    struct restart r = { .count = count_after(s, dead) };

    if (dead->order != TASK_ORDER_NONE)
        return (struct restart){ .allowed =
                                     restart_is_allowed(s, dead) || has_stop_lapsed(p, s, dead) };
    /* The task has not ended, so it counts as dead only because its node is lost. It is replaced at
     * once, whatever the policy, unless it may have begun a job that must not run twice. */
    if (!task_state_is_terminal(dead->status.state)) {
        r.allowed = !jobs_run_once(s, dead);
        r.count = 0;
        return r;
    }
    r.allowed = restart_is_allowed(s, dead);
    /* The update may be the cure for this failure, and would wait for the slot during the back-off. */
    if (r.allowed && backs_off && !service_is_job(&s->spec) && is_outdated(s, dead))
        return (struct restart){ .allowed = true };
    /* A task that was stopped from outside has not failed, so its replacement waits only for what
     * is left of the task's own start delay. */
    if (dead->status.state == TASK_SHUTDOWN)
        r.at = MAX(p->now.wall, restart_inherit(p, s, dead).at);
    else
        r.at = update_later(dead->status.timestamp, back_off(delay_of(s), backs_off ? r.count : 1));
    return r;
}
