/* node/client/stack/plan/renames.h - Recognizes a service that the Compose files have renamed. Pure.
 *
 * A service that has left the files normally keeps running. A renamed one must not, because the same
 * program would then write to its files twice. */
#ifndef NODE_CLIENT_STACK_PLAN_RENAMES_H
#define NODE_CLIENT_STACK_PLAN_RENAMES_H

#include "node/client/stack/file/stack.h"

struct stack_successor {
    const char *service; /* a wanted service that writes to the same files; NULL if there is none */
    bool is_renamed;     /* otherwise the two are different services that share the files */
};

/* `name` is a service of the stack `current` that `wanted` lacks. The result borrows from `wanted`. */
struct stack_successor stack_find_successor(const json_t *current, const json_t *wanted,
                                            const char *name);

/* Returns the spec in `current` that the new service `name` of `wanted` had under its former name, or
 * NULL if there is none or any doubt. Once `name` has its anonymous volumes, it is its successor. */
json_t *stack_find_predecessor(const json_t *current, const json_t *wanted, const char *name);

#endif /* NODE_CLIENT_STACK_PLAN_RENAMES_H */
