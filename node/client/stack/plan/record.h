/* node/client/stack/plan/record.h - Keeps what a stack was before its last change in a config of the stack:
 * docs/formats/stack.md. Results are owned; NULL or false: the error has been printed. */
#ifndef NODE_CLIENT_STACK_PLAN_RECORD_H
#define NODE_CLIENT_STACK_PLAN_RECORD_H

#include "node/client/stack/plan/plan.h"

/* The stack that undoes the plan: services in full, other objects only by name. Pure. */
json_t *stack_record_of(const struct stack_plan *plan);

/* Stores it, unless the stack has no services yet. Older records stay. */
bool stack_record_write(struct stack_api *api, const struct stack_plan *plan);

bool stack_record_exists(const json_t *current);

/* The newest record among the configs of `current`. */
json_t *stack_record_read(const json_t *current);

#endif /* NODE_CLIENT_STACK_PLAN_RECORD_H */
