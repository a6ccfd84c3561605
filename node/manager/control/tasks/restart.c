/* Docker's restart policy with exponential back-off: a task that stopped soon after its start doubles
 * the delay, up to five minutes; one that ran for a while resets it. */
#include "node/manager/control/tasks/service.h"

#define DELAY_MAX (INT64_C(300) * 1000000000)
#define RAN_WELL  (INT64_C(60) * 1000000000)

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

static int64_t back_off(int64_t delay, uint64_t count)
{
    for (uint64_t i = 1; i < count && delay < DELAY_MAX; i++)
        delay *= 2;
    return MAX(MIN(delay, DELAY_MAX), 0);
}

uint64_t restart_attempts_max(const struct service *s)
{
    const struct restart_policy *policy = s->spec.task.restart;

    return policy == NULL || policy->max_attempts == NULL ? 0 : *policy->max_attempts;
}

/* Attempts are counted within the window; without one all of them count, as far as they are limited. */
static bool starts_over(const struct service *s, const struct task *dead)
{
    const struct restart_policy *policy = s->spec.task.restart;
    int64_t window = policy == NULL || policy->window == NULL ? 0 : *policy->window;

    if (window != 0)
        return task_run_time(dead) >= window;
    return restart_attempts_max(s) == 0 && task_run_time(dead) >= RAN_WELL;
}

struct restart restart_decide(struct plan *p, const struct service *s, const struct task *dead)
{
    const struct restart_policy *policy = s->spec.task.restart;
    int64_t delay =
        policy == NULL || policy->delay == NULL ? RESTART_DELAY_DEFAULT_NS : *policy->delay;
    enum restart_condition condition = policy == NULL ? RESTART_ANY : policy->condition;
    uint64_t max = restart_attempts_max(s);
    struct restart r = { .count = starts_over(s, dead) ? 1 : dead->restart_count + 1 };

    if (!task_state_is_terminal(dead->status.state)) { /* its node is gone: it has not failed */
        r.allowed = !jobs_run_once(s, dead);
        r.count = 0;
        return r;
    }
    r.allowed = condition_holds(condition, dead->status.state) && (max == 0 || r.count <= max);
    if (dead->status.state == TASK_SHUTDOWN) /* stopped from outside: it has not failed */
        r.at = p->now.wall;
    else
        r.at =
            dead->status.timestamp + back_off(delay, task_run_time(dead) >= RAN_WELL ? 1 : r.count);
    return r;
}
