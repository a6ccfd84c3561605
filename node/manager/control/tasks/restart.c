/* Docker's restart policy with exponential back-off: a task that failed soon after its start doubles
 * the delay, up to five minutes; one that ran for a while or succeeded resets it. The wait is never
 * shorter than the user's delay. A task that was interrupted uses no attempt and causes no back-off. */
#include "node/manager/control/tasks/service.h"

#define DELAY_MAX    (INT64_C(300) * 1000000000)
#define INTERVAL_MIN (INT64_C(60) * 1000000000)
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

static int64_t back_off(int64_t delay, uint64_t count)
{
    for (uint64_t i = 1; i < count && delay < DELAY_MAX; i++)
        delay = MIN(2 * delay, DELAY_MAX);
    return delay;
}

bool restart_is_interval(const struct service *s)
{
    return delay_of(s) >= INTERVAL_MIN;
}

/* The back-off is not passed on: another node may do better. */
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

/* Attempts are counted within the window; without one all of them count, as far as they are limited. */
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

struct restart restart_decide(struct plan *p, const struct service *s, const struct task *dead)
{
    const struct restart_policy *policy = s->spec.task.restart;
    bool counts = !task_was_interrupted(&dead->status);
    bool backs_off =
        counts && dead->status.state != TASK_COMPLETE && task_run_time(dead) < RAN_WELL;
    enum restart_condition condition = policy == NULL ? RESTART_ANY : policy->condition;
    uint64_t max = restart_attempts_max(s);
    struct restart r = { .count = (starts_over(s, dead) ? 0 : dead->restart_count) + counts };

    if (!task_state_is_terminal(dead->status.state)) { /* its node is gone: it has not failed */
        r.allowed = !jobs_run_once(s, dead);
        r.count = 0;
        return r;
    }
    r.allowed = condition_holds(condition, dead->status.state) && (max == 0 || r.count <= max);
    if (dead->status.state == TASK_SHUTDOWN) /* stopped from outside: it has not failed */
        r.at = MAX(p->now.wall, restart_inherit(p, s, dead).at);
    else
        r.at = update_later(dead->status.timestamp, back_off(delay_of(s), backs_off ? r.count : 1));
    return r;
}
