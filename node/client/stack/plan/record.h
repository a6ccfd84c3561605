/* node/client/stack/plan/record.h - Reads the config in which a stack without a history has its state
 * before the last change: docs/formats/stack.md. Results are owned; NULL or false: the error has been printed. */
#ifndef NODE_CLIENT_STACK_PLAN_RECORD_H
#define NODE_CLIENT_STACK_PLAN_RECORD_H

#include "node/client/stack/plan/plan.h"

bool stack_record_exists(const json_t *current);

/* The newest record among the configs of `current`. */
json_t *stack_record_read(const json_t *current);

#endif /* NODE_CLIENT_STACK_PLAN_RECORD_H */
