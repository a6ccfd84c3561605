/* node/client/cli/stacks/stack_import.h - Turns a running Compose project into a stack, for `shoal stack import`. */
#ifndef NODE_CLIENT_CLI_STACKS_STACK_IMPORT_H
#define NODE_CLIENT_CLI_STACKS_STACK_IMPORT_H

#include "node/client/cli/client/calls.h"

extern const struct option_def stack_import_options[];
int stack_import_run(struct invocation *in);

#endif /* NODE_CLIENT_CLI_STACKS_STACK_IMPORT_H */
