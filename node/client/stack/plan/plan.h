/* node/client/stack/plan/plan.h - Works out the changes that lead from the stack in the cluster to a wanted one. */
#ifndef NODE_CLIENT_STACK_PLAN_PLAN_H
#define NODE_CLIENT_STACK_PLAN_PLAN_H

#include "node/client/stack/plan/api.h"

struct stack_plan {
    json_t *wanted; /* set by the caller; owned */
    bool prunes;    /* set by the caller: what is not wanted is removed */
    /* Set by the caller: the plan is for a deploy. A service that has given up then counts as changed, and
     * the managers record the files of rotated secrets and configs. */
    bool is_deploy;
    bool is_rollback;  /* set by the caller: `wanted` is an earlier revision */
    bool shows_values; /* set by the caller: the diff includes values that may be secret */
    json_t *current;
    json_t *created; /* collection -> name -> spec, without services */
    json_t *changed; /* service -> the lines of its diff; none for a new one */
    json_t *removed; /* service -> spec; without `prunes`, only those that were renamed */
    json_t *notes;   /* array of lines to print before the changes */
};

/* Reads the cluster and adapts `wanted` to it: digests of images, versions of secrets and configs.
 * False: the reason has been printed. stack_plan_deinit() in any case. */
bool stack_plan_make(struct stack_api *api, struct stack_plan *plan);
void stack_plan_deinit(struct stack_plan *plan);

bool stack_plan_is_empty(const struct stack_plan *plan);
void stack_plan_print(const struct stack_plan *plan);

/* The name in the file of a secret or config. Their data never changes: new data becomes a new object
 * with LABEL_STACK_VERSION_OF, and the previous one stays for a rollback. */
const char *stack_plan_base_name(const json_t *spec);
/* What the services of a stack refer to, as an owned object: collection -> name -> a service. */
json_t *stack_plan_references(const json_t *stack);

#endif /* NODE_CLIENT_STACK_PLAN_PLAN_H */
