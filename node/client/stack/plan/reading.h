/* node/client/stack/plan/reading.h - Chooses whether a stack's files are read with Swarm or Compose
 * semantics.
 *
 * The key `survive` selects Compose semantics for a new stack, if the managers support them. Each
 * service records the choice in a label, so later deploys from any computer read the files the same
 * way. A stack that runs, or was removed and has left volumes, switches to Compose semantics
 * only with `stack deploy --as-compose`. */
#ifndef NODE_CLIENT_STACK_PLAN_READING_H
#define NODE_CLIENT_STACK_PLAN_READING_H

#include "node/client/stack/file/file.h"
#include "node/client/stack/plan/api.h"

/* Returns whether to read the stack with Swarm or Compose semantics. `outline` is from
 * stack_file_outline(), and `services` maps the names of the deployed services to their specs.
 * `former` is the reading that a removed stack of this name had, or NULL. Pure. */
enum compose_reading stack_reading_choose(const json_t *outline, const json_t *services,
                                          const char *former);

/* Reads a stack from its files. It first looks up the stack in the cluster to choose Swarm or
 * Compose semantics, and stores the choice in request->reading. A deployed stack keeps its
 * semantics, unless the user has passed --as-compose (`converts`). The function parses the Compose
 * files more than once, but opens each only once, because a file may be a pipe.
 *
 * *out_services receives the specs of the deployed services. The caller owns it and the result.
 * Returns NULL after printing the errors. */
json_t *stack_reading_read(struct stack_api *api, const struct compose_host *host,
                           struct compose_request *request, bool converts, json_t **out_services);

#endif /* NODE_CLIENT_STACK_PLAN_READING_H */
