/* Deploys that have failed, or do not move. */
#include "node/control/stacks/stacks.h"

#include <stdio.h>

#include "node/control/explain/health.h"

#define STUCK_NS (900 * (int64_t)NS_PER_S) /* longer than a deploy's default timeout */

static int check_stack(const struct store *s, const struct stack *st, wall_ns now,
                       struct cluster_health *out)
{
    const struct stack_revision *last = stack_last(st);
    char message[STACK_REASON_LEN_MAX + 256], remedy[256];
    const char *what, *reason = last->reason;
    bool is_partial;
    int rc = stack_is_partial(s, st, now, &is_partial);

    if (rc < 0)
        return rc;
    if (last->state == VERDICT_FAILED && is_partial)
        what = "has failed, and is deployed in part";
    else if (last->state == VERDICT_ROLLED_BACK && st->good != 0)
        what = "was rolled back";
    else if (last->state == VERDICT_ON_HOLD)
        what = "is held";
    else if (last->state == VERDICT_IN_PROGRESS && now - st->updated_at > STUCK_NS)
        what = "has made no progress for more than 15 minutes";
    else
        return 0;
    (void)snprintf(message, sizeof(message), "stack %s: the last deploy %s%s%s", st->name, what,
                   str_is_empty(reason) ? "" : ": ", str_or_empty(reason));
    (void)snprintf(remedy, sizeof(remedy), "%s; see `shoal stack history %s`",
                   last->state == VERDICT_ROLLED_BACK
                       ? "the earlier revision runs; mend the cause and deploy again"
                       : "deploy again, or run `shoal stack rollback`",
                   st->name);
    return finding_add(out, FINDING_STACK_DEPLOY, is_partial ? SEVERITY_WARNING : SEVERITY_NOTE,
                       &st->id, message, remedy);
}

int health_check_stacks(const struct store *s, wall_ns now, struct cluster_health *out)
{
    struct store_iter it;
    int rc = 0;

    STORE_EACH (&it, s, OBJECT_STACK, struct stack, st)
        if (rc == 0)
            rc = check_stack(s, st, now, out);
    return rc;
}
