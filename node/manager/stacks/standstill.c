/* Finds the services of a stack that will not run unless somebody acts: those that fit on no node,
 * those whose restart policy has given up, and those that were left stopped or suspended. */
#include "node/manager/orchestrator/service.h"
#include "node/manager/orchestrator/suspended.h"
#include "node/manager/scheduler/reason.h"
#include "node/manager/scheduler/successor.h"
#include "node/manager/stacks/impl.h"
#include "node/shared/object/task_order.h"
#include "node/shared/store/survey.h"

/* A task may lack a node for a moment, while another one stops. */
#define STUCK_NS (5 * (int64_t)NS_PER_S)

static bool fits_nowhere(const struct store *store, const struct service *s)
{
    struct store_iter it;
    bool is_unplaced = update_obstacle(s) != NULL;

    STORE_EACH_OF_SERVICE (&it, store, &s->id, t) {
        if (!task_is_live(t) && task_holds_resources(t))
            return false;
        is_unplaced = is_unplaced || (task_is_live(t) && schedule_found_no_node(t));
    }
    return is_unplaced;
}

bool stack_is_stuck(const struct store *s, const struct stack *st, wall_ns now)
{
    for (size_t i = 0; stack_is_busy(st) && i < st->deploy.steps.count; i++) {
        const struct stack_step *step = &st->deploy.steps.items[i];
        const struct service *service =
            step->state == STEP_WAITING ? service_named(s, step->name) : NULL;

        if (service != NULL && now - step->progressed_at >= STUCK_NS && fits_nowhere(s, service))
            return true;
    }
    return false;
}

static bool is_given_up(const struct service *s, const struct task *t)
{
    return !service_is_job(&s->spec) && task_is_live(t) &&
           task_state_is_terminal(t->status.state) &&
           (t->status.state != TASK_COMPLETE || task_is_kept_stopped(t)) &&
           !restart_is_allowed(s, t);
}

bool service_stands_still(const struct store *store, const struct service *s)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, store, &s->id, t)
        if (is_given_up(s, t))
            return true;
    return service_is_suspended(s);
}

int stack_list_given_up(const struct store *s, const char *name, struct str_list *out)
{
    struct store_iter it;
    int rc = 0;

    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, service)
        if (rc == 0 && is_of_stack(&service->spec.labels, name) && service_stands_still(s, service))
            rc = str_list_append(out, service->spec.name);
    return rc;
}

int service_reopen_slots(struct admit *a, const struct service *s)
{
    struct store_iter it;
    int rc = 0;

    STORE_EACH_OF_SERVICE (&it, a->store, &s->id, t) {
        struct task ended = *t; /* borrows */

        ended.desired_state = TASK_SHUTDOWN;
        if (rc == 0 && is_given_up(s, t))
            rc = transaction_update(a->out, OBJECT_TASK, task_object(&ended));
    }
    return rc;
}
