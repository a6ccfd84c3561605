/* node/client/stack/plan/convert.h - Stops the services that write to a stack's bind mounts while
 * `stack deploy --as-compose` copies those files into volumes.
 *
 * The original files are only read, so the stack can go back to them if the deploy fails. `writers`
 * is from stack_paths_find_writers(). False: the error has been printed. */
#ifndef NODE_CLIENT_STACK_PLAN_CONVERT_H
#define NODE_CLIENT_STACK_PLAN_CONVERT_H

#include "node/client/stack/plan/api.h"

/* Refuses unless this machine has the files of all writers, and the volumes of the new roots do not exist yet. */
bool stack_convert_check(struct stack_api *api, const json_t *writers, const json_t *roots);

/* Scales the writers to 0, and waits until their tasks have ended. */
bool stack_convert_stop(struct stack_api *api, const json_t *writers);

/* Gives each writer that is still stopped, and still has its binds, its replicas back. */
void stack_convert_resume(struct stack_api *api, const json_t *writers);

/* After a successful deploy, resumes the writers that `wanted` lacks, and warns that they keep
 * their binds. */
void stack_convert_resume_others(struct stack_api *api, const json_t *writers,
                                 const json_t *wanted);

#endif /* NODE_CLIENT_STACK_PLAN_CONVERT_H */
