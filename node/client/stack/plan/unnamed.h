/* node/client/stack/plan/unnamed.h - Lets `stack deploy --as-compose` keep the files of anonymous
 * volumes, including those that an image declares. Swarm's semantics give each task new ones; after
 * the conversion they have names, and begin with the files of the task that ran last. */
#ifndef NODE_CLIENT_STACK_PLAN_UNNAMED_H
#define NODE_CLIENT_STACK_PLAN_UNNAMED_H

#include "node/client/stack/plan/api.h"

/* Finds the anonymous volumes of the deployed `services` that stay anonymous in `wanted`, and adds their
 * services to `writers`. Only the main container of a service's only task counts. Returns an owned map of
 * roots that have a "From" (paths.h), or NULL after printing an error. */
json_t *stack_unnamed_find(struct stack_api *api, const json_t *wanted, const json_t *services,
                           json_t *writers);

/* Makes the services of `wanted` fill those volumes, once the roots have an "Image". Call this after
 * stack_paths_apply(). */
void stack_unnamed_apply(json_t *wanted, const json_t *roots);

#endif /* NODE_CLIENT_STACK_PLAN_UNNAMED_H */
