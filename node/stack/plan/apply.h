/* node/stack/plan/apply.h - Carries out a plan: each service as soon as its dependencies are ready. */
#ifndef NODE_STACK_PLAN_APPLY_H
#define NODE_STACK_PLAN_APPLY_H

#include "base/units.h"
#include "node/stack/plan/plan.h"

struct stack_pace {
    mono_ns timeout_ns; /* for which a service may make no progress; 0: no limit */
    bool detaches;      /* wait only for dependencies */
    bool restores;      /* a rollback: a failed service does not hold up the others */
};

/* False: the reason has been printed, and a part of the plan may have been carried out. */
bool stack_apply(struct stack_api *api, const struct stack_plan *plan,
                 const struct stack_pace *pace);

/* After a plan was carried out and recorded: removes older records, and the networks, secrets and
 * configs that neither the stack nor its rollback needs. */
void stack_apply_clean(struct stack_api *api, const struct stack_plan *plan);

/* Returns to the state before `failed`, without what it created and without its record. */
bool stack_apply_undo(struct stack_api *api, const struct stack_plan *failed,
                      struct stack_pace pace);

/* From the answer to /services/ID/why. Pure. */
struct stack_verdict {
    size_t obstacles;    /* 0: the service is ready */
    bool has_failed;     /* it will not become ready by itself */
    const char *message; /* of the main obstacle; borrowed */
};
struct stack_verdict stack_judge(const json_t *why, bool was_changed);

#endif /* NODE_STACK_PLAN_APPLY_H */
