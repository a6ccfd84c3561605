/* node/client/stack/plan/warnings.h - Prints the warnings about a stack, and counts equal ones instead of
 * repeating them. */
#ifndef NODE_CLIENT_STACK_PLAN_WARNINGS_H
#define NODE_CLIENT_STACK_PLAN_WARNINGS_H

#include "node/client/stack/file/file.h"

/* As stack_file_read(). Of warnings that differ only in their file and line, the first is printed at once, and
 * the number of the others at the end. */
json_t *stack_read_counting_warnings(const struct compose_host *host,
                                     const struct compose_request *request);

/* Joins the managers' warnings that differ only in the service that they begin with. `services` has the names as
 * its keys. Returns an owned array. Pure. */
json_t *stack_join_warnings(const json_t *warnings, const json_t *services);

#endif /* NODE_CLIENT_STACK_PLAN_WARNINGS_H */
