/* node/client/cli/stacks/way_out.h - Helps a user to take the data of a stack out of the cluster. */
#ifndef NODE_CLIENT_CLI_STACKS_WAY_OUT_H
#define NODE_CLIENT_CLI_STACKS_WAY_OUT_H

#include "node/client/stack/plan/api.h"

/* Says on standard error which volumes keep the data of `services`, the specs of a removed stack by their
 * names. Says nothing to a client that may not list volumes. */
void way_out_print_volumes(struct stack_api *api, const json_t *services);

/* If no task is meant to run on the mirrored volume, waits until its last task has ended and a point has
 * all that it wrote, and sets *time to a time of that point. `is_quiet`: it does not say that it waits.
 * False: the error has been printed. */
bool way_out_await_last_point(struct invocation *in, const char *volume, bool is_quiet,
                              wall_ns *time);

#endif /* NODE_CLIENT_CLI_STACKS_WAY_OUT_H */
