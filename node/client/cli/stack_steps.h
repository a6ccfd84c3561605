/* node/client/cli/stack_steps.h - Offers the steps of the commands in cmd_stack.c to `stack import` and `stack clone`.
 * False: the error has been printed. */
#ifndef NODE_CLIENT_CLI_STACK_STEPS_H
#define NODE_CLIENT_CLI_STACK_STEPS_H

#include "node/client/stack/compose/project.h"
#include "node/client/stack/plan/api.h"

/* Reads files of this machine, and prints warnings. Borrows `dir`. */
struct compose_host stack_host_in(const char *dir);

/* Prints the plan for `wanted`, whose images exist, and follows its deploy to the end. `a` has the
 * options of `stack deploy`, or is NULL. */
bool stack_deploy(struct stack_api *api, const json_t *wanted,
                  const struct stack_settings *settings, const struct args *a);

bool stack_remove(struct stack_api *api, const char *name);

#endif /* NODE_CLIENT_CLI_STACK_STEPS_H */
