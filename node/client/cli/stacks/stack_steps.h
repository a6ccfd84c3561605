/* node/client/cli/stacks/stack_steps.h - The parts of cmd_stack.c that `stack import` and `stack
 * clone` reuse. A function that returns false has printed the error. */
#ifndef NODE_CLIENT_CLI_STACKS_STACK_STEPS_H
#define NODE_CLIENT_CLI_STACKS_STACK_STEPS_H

#include "node/client/stack/plan/api.h"

/* Deploys the stack `wanted`: prints the plan, submits it, and waits until the deploy ends. The
 * stack's images must have been built already. `a` has the options of `stack deploy`, or is
 * NULL. */
bool stack_deploy(struct stack_api *api, const json_t *wanted,
                  const struct stack_settings *settings, const struct args *a);

bool stack_remove(struct stack_api *api, const char *name);

#endif /* NODE_CLIENT_CLI_STACKS_STACK_STEPS_H */
