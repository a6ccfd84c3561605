/* Reports the stacks whose last deploy has failed, was rolled back, or does not move. */
#include "node/manager/stacks/stacks.h"

#include "base/err.h"
#include "node/manager/explain/health.h"

#define STUCK_NS (900 * (int64_t)NS_PER_S) /* longer than a deploy's default timeout */

static bool is_stuck(const struct store *s, const struct stack *st, wall_ns now)
{
    int64_t delay = stack_data_delay(s, st);

    for (size_t i = 0; i < st->deploy.steps.count; i++)
        delay = MAX(delay, stack_step_delay(s, &st->deploy.steps.items[i]));
    return now - st->updated_at > STUCK_NS + delay;
}

/* Reports a deploy that is stuck while it rewinds, clones or restores volumes. The report advises
 * the user to fix the cause or cancel the deploy. It must not suggest another deploy or a plain
 * rollback, because those could start one version of the services on the data of another
 * version. */
static void add_stuck_data(const struct stack *st, struct cluster_health *out)
{
    const char *reason = stack_last(st)->reason;
    struct errmsg id, way_out;

    errmsg_set(&id, 0, "deploy:%s", st->name);
    errmsg_set(&way_out, 0,
               "fix the cause, or return to the state before the deploy with `shoal "
               "operation cancel deploy:%s`; ",
               st->name);
    finding_add_with(out, FINDING_OPERATION_STUCK, &st->id, PARTICULARS(way_out.text, id.text),
                     "operation deploy:%s makes no progress%s%s", st->name,
                     str_is_empty(reason) ? "" : ": ", str_or_empty(reason));
}

static void check_stack(const struct store *s, const struct stack *st, wall_ns now,
                        struct cluster_health *out)
{
    const struct stack_revision *last = stack_last(st);
    const char *what, *reason = last->reason;
    bool is_partial;
    int rc = stack_is_partial(s, st, now, &is_partial);

    if (rc < 0)
        out->err = rc;
    if (last->state == OUTCOME_FAILED && is_partial)
        what = "has failed, and is deployed in part";
    else if (last->state == OUTCOME_ROLLED_BACK && st->good != 0)
        what = "was rolled back";
    else if (last->state == OUTCOME_AWAITING_PROMOTION)
        what = "awaits promotion";
    else if (last->state == OUTCOME_IN_PROGRESS && is_stuck(s, st, now))
        what = "has made no progress for more than 15 minutes";
    else
        return;
    finding_add_with(out, is_partial ? FINDING_STACK_DEPLOY : FINDING_STACK_ROLLED_BACK, &st->id,
                     PARTICULARS(st->name), "stack %s: the last deploy %s%s%s", st->name, what,
                     str_is_empty(reason) ? "" : ": ", str_or_empty(reason));
}

int health_check_stacks(const struct store *s, wall_ns now, struct cluster_health *out)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_STACK, struct stack, st) {
        if (st->deploy.data.phase != DATA_NONE && is_stuck(s, st, now))
            add_stuck_data(st, out);
        else
            check_stack(s, st, now, out);
    }
    return out->err;
}
