/* Decides how long a service A waits for a service B, on which it depends with the Compose
 * condition `service_started`.
 *
 * That condition only requires B to be running. Shoal prefers to wait until B is healthy, because
 * many programs fail if they start earlier. But if B's health check needs A, each would wait for
 * the other. To avoid that, A starts early if all of the following hold:
 *   - B was deployed by Docker Compose's rules, rather than Swarm's.
 *   - A task of B has been starting for HEAD_START_NS.
 *   - An early start is harmless, because A's tasks restart until they work. Or B's task has
 *     already been restarted, so that more waiting is unlikely to help. */
#include <string.h>

#include "node/manager/stacks/impl.h"
#include "node/shared/object/image_volumes.h"

#define HEAD_START_NS (10 * (int64_t)NS_PER_S)

static bool only_has_to_run(const struct stack_service *s, const char *dependency)
{
    for (size_t i = 0; s != NULL && i < s->after_start.count; i++)
        if (strcmp(s->after_start.items[i], dependency) == 0)
            return true;
    return false;
}

/* Returns whether the service can safely start before its dependency is ready. Its first tasks may
 * then fail, so they must be restarted until they work, without failing the deploy. That rules out
 * a job, the update of an existing service, and a service with limited restarts. */
static bool may_fail_at_first(const struct stack_step *step, const struct service_spec *spec)
{
    const struct restart_policy *p = spec == NULL ? NULL : spec->task.restart;

    return step->is_new && !step->is_job &&
           (p == NULL ||
            (p->condition != RESTART_NONE && (p->max_attempts == NULL || *p->max_attempts == 0)));
}

static bool has_had_head_start(const struct admit *a, const struct stack_content *wanted,
                               const struct stack_step *step, const struct stack_step *dependency)
{
    const struct service *service =
        dependency->state == STEP_WAITING ? service_named(a->store, dependency->name) : NULL;
    const struct stack_service *s;
    struct store_iter it;

    if (service == NULL || !service_is_read_as_compose(&service->spec))
        return false;
    s = content_find(wanted, step->name);
    if (!only_has_to_run(s, dependency->name))
        return false;
    STORE_EACH_OF_SERVICE (&it, a->store, &service->id, t)
        if (t->spec_version == service->spec_version && t->status.state == TASK_STARTING &&
            a->wall - t->status.timestamp >= HEAD_START_NS &&
            (t->restart_count > 0 || may_fail_at_first(step, s->spec)))
            return true;
    return false;
}

bool order_may_start(const struct admit *a, const struct stack_content *wanted,
                     const struct stack_step_list *steps, const struct stack_step *s)
{
    for (size_t i = 0; s->state == STEP_BLOCKED && i < s->after.count; i++) {
        const uint64_t index = s->after.items[i];

        if (index < steps->count && step_is_awaited(&steps->items[index]) &&
            !has_had_head_start(a, wanted, s, &steps->items[index]))
            return false;
    }
    return s->state == STEP_BLOCKED;
}
