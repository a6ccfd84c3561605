/* node/client/cli/system/survival.h - `shoal survival` prints the answer of GET /survival. */
#ifndef NODE_CLIENT_CLI_SYSTEM_SURVIVAL_H
#define NODE_CLIENT_CLI_SYSTEM_SURVIVAL_H

#include "node/client/cli/client/calls.h"

/* Runs `shoal survival`. The exit status is 1 if a stack is configured to survive the loss of a
 * machine, but currently could not survive it. */
int survival_run(struct invocation *in);

/* Prints the answer of GET /survival. Unless it `lists_all`, a report on many stacks tells what is alike
 * once, and reorders the stacks of `answer` for that. */
void survival_print(json_t *answer, bool lists_all);

#endif /* NODE_CLIENT_CLI_SYSTEM_SURVIVAL_H */
