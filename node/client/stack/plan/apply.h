/* node/client/stack/plan/apply.h - Deploys a single service that belongs to no stack, and waits for it as
 * the managers wait for a step of a deploy (node/shared/object/stack_steps.h). */
#ifndef NODE_CLIENT_STACK_PLAN_APPLY_H
#define NODE_CLIENT_STACK_PLAN_APPLY_H

#include "node/client/stack/plan/api.h"

/* Creates or updates the service, and does not roll it back. `timeout` is as in struct stack_settings.
 * False: the reason has been printed. */
bool stack_apply_service(struct stack_api *api, const json_t *spec, bool is_new, int64_t timeout);

/* From the answer to /services/ID/why. Pure. */
struct stack_outcome {
    size_t obstacles;    /* 0: the service is ready */
    bool has_failed;     /* it will not become ready by itself */
    const char *message; /* of the main obstacle; borrowed */
};
struct stack_outcome stack_judge(const json_t *why);

#endif /* NODE_CLIENT_STACK_PLAN_APPLY_H */
