/* node/client/stack/plan/convert.h - Supports `stack deploy --as-compose`, which copies a
 * stack's bind-mounted files into volumes. The services that write to those files, the
 * "writers", must be stopped meanwhile.
 *
 * The original files are only read, so the stack can go back to them if the deploy fails.
 * `writers` maps each writer's name to its spec; see stack_paths_find_writers(). A function that
 * returns false has already printed the error. */
#ifndef NODE_CLIENT_STACK_PLAN_CONVERT_H
#define NODE_CLIENT_STACK_PLAN_CONVERT_H

#include "node/client/stack/plan/api.h"

/* Checks that the bind-mounted paths in `roots` can be converted to volumes. The services in
 * `writers` must have their files on this machine, and the new volumes must not exist yet. */
bool stack_convert_check(struct stack_api *api, const json_t *writers, const json_t *roots);

/* Scales the writers to 0, and waits until their tasks have ended. */
bool stack_convert_stop(struct stack_api *api, const json_t *writers);

/* Scales each service in `writers` back to its original replica count. Skips services whose bind
 * mounts have already been converted to volumes. */
void stack_convert_resume(struct stack_api *api, const json_t *writers);

/* Restarts each service in `writers` that is missing from the Compose files (`wanted`). Call this
 * after a successful deploy. The deploy has skipped those services, so they still use their old
 * bind mounts. Prints a warning for each. */
void stack_convert_resume_others(struct stack_api *api, const json_t *writers,
                                 const json_t *wanted);

#endif /* NODE_CLIENT_STACK_PLAN_CONVERT_H */
