/* node/client/cli/stacks/point_list.h - Prints the times to which volumes can go back. */
#ifndef NODE_CLIENT_CLI_STACKS_POINT_LIST_H
#define NODE_CLIENT_CLI_STACKS_POINT_LIST_H

#include "node/client/cli/stacks/rewind.h"

/* Lists the points of the plan's volumes, and returns the exit status. */
int point_list_print(struct invocation *in, const struct rewind_plan *plan, bool is_stack);

#endif /* NODE_CLIENT_CLI_STACKS_POINT_LIST_H */
