/* node/client/cli/stacks/stack_cloning.h - Runs `shoal stack clone`. */
#ifndef NODE_CLIENT_CLI_STACKS_STACK_CLONING_H
#define NODE_CLIENT_CLI_STACKS_STACK_CLONING_H

#include "node/shared/options/command.h"

int stack_clone_run(struct invocation *in);

#endif /* NODE_CLIENT_CLI_STACKS_STACK_CLONING_H */
