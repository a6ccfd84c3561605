/* node/client/stack/plan/apply.h - Runs a deploy in the client, while a manager is too old for it. The order is
 * that of the managers (node/shared/object/stack_steps.h); a record (record.h) stands in for the history.
 * False: the reason has been printed. */
#ifndef NODE_CLIENT_STACK_PLAN_APPLY_H
#define NODE_CLIENT_STACK_PLAN_APPLY_H

#include "node/client/stack/plan/plan.h"

/* Only the changes, without a record or a rollback. */
bool stack_apply(struct stack_api *api, const struct stack_plan *plan,
                 const struct stack_settings *settings);
bool stack_apply_deploy(struct stack_api *api, const struct stack_plan *plan,
                        const struct stack_settings *settings);
bool stack_apply_rollback(struct stack_api *api, const struct stack_plan *plan,
                          const struct stack_settings *settings);

/* From the answer to /services/ID/why: such managers have no outcomes. Pure. */
struct stack_outcome {
    size_t obstacles;    /* 0: the service is ready */
    bool has_failed;     /* it will not become ready by itself */
    const char *message; /* of the main obstacle; borrowed */
};
struct stack_outcome stack_judge(const json_t *why, bool was_changed);

#endif /* NODE_CLIENT_STACK_PLAN_APPLY_H */
