/* node/client/stack/plan/convert.h - Supports a deploy that copies a stack's bind-mounted files into
 * volumes. The services that write to those files, the "writers", must be stopped meanwhile.
 *
 * The original files are only read, so the stack can go back to them if the deploy fails.
 * `writers` maps each writer's name to its spec; see stack_paths_find_writers(). A function that
 * returns false has already printed the error. */
#ifndef NODE_CLIENT_STACK_PLAN_CONVERT_H
#define NODE_CLIENT_STACK_PLAN_CONVERT_H

#include "node/client/stack/plan/api.h"

/* Checks that the writers' paths in `roots` can be converted to volumes, and notes in them where
 * their files are. Their volumes must not exist yet; with `is_whole_stack`, no new path's volume may. */
bool stack_convert_check(struct stack_api *api, const json_t *wanted, const json_t *writers,
                         bool is_whole_stack, json_t *roots);

/* Suspends the writers, and waits until their tasks have ended. */
bool stack_convert_stop(struct stack_api *api, const json_t *writers);

/* Starts the writers that are still suspended. */
void stack_convert_resume(struct stack_api *api, const json_t *writers);

/* The same after a successful deploy. Warns of each writer that is missing from the Compose files
 * (`wanted`), because it still uses its old bind mounts. */
void stack_convert_resume_others(struct stack_api *api, const json_t *writers,
                                 const json_t *wanted);

#endif /* NODE_CLIENT_STACK_PLAN_CONVERT_H */
