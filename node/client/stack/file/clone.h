/* node/client/stack/file/clone.h - Turns a stack into a second stack that cannot disturb the first, or
 * act in its name. */
#ifndef NODE_CLIENT_STACK_FILE_CLONE_H
#define NODE_CLIENT_STACK_FILE_CLONE_H

#include "node/client/stack/file/stack.h"

struct stack_clone {
    const char *from, *to; /* the names of the two stacks */
    bool keeps_egress, keeps_schedules;
};

/* The clone's name for a service, network or volume. Returns an owned string. */
json_t *stack_clone_name(const struct stack_clone *c, const char *name);

/* Returns the owned clone of `stack`, and prints what is left out. The clone shares the secrets and configs. */
json_t *stack_clone(const struct stack_clone *c, const json_t *stack);

#endif /* NODE_CLIENT_STACK_FILE_CLONE_H */
