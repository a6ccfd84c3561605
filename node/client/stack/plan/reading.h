/* node/client/stack/plan/reading.h - Chooses whether a stack's files are read with Swarm or Compose
 * semantics.
 *
 * The key `survive` selects Compose semantics for a new stack. Each service records the choice in a
 * label, so later deploys from any computer read the files the same way. A running stack switches
 * to Compose semantics only with `stack deploy --as-compose`. */
#ifndef NODE_CLIENT_STACK_PLAN_READING_H
#define NODE_CLIENT_STACK_PLAN_READING_H

#include "node/client/stack/file/file.h"
#include "node/client/stack/plan/api.h"

struct stack_support;

/* Returns whether to read the stack with Swarm or Compose semantics. `outline` is from
 * stack_file_outline(), and `services` maps the names of the deployed services to their specs.
 * Pure. */
enum compose_reading stack_reading_choose(const json_t *outline, const json_t *services,
                                          const struct stack_support *support);

/* Chooses Swarm or Compose semantics from the stack's state in the cluster, stores the choice in
 * request->reading, and reads the stack's files. Each file is opened only once, since it may be a
 * pipe. If `converts` is set (--as-compose), a running stack is treated as a new one, so its
 * semantics may change. The caller owns the result and *out_services. Returns NULL after printing
 * the errors. */
json_t *stack_reading_read(struct stack_api *api, const struct compose_host *host,
                           struct compose_request *request, bool converts, json_t **out_services);

#endif /* NODE_CLIENT_STACK_PLAN_READING_H */
