/* node/client/cli/cluster/takeover.h - `shoal recover --take-over` lets the surviving machine of a
 * two-machine cluster continue alone. */
#ifndef NODE_CLIENT_CLI_CLUSTER_TAKEOVER_H
#define NODE_CLIENT_CLI_CLUSTER_TAKEOVER_H

#include "node/client/cli/client/calls.h"

/* Runs `shoal recover --take-over`, and returns the exit status. */
int takeover_run(struct invocation *in);

#endif /* NODE_CLIENT_CLI_CLUSTER_TAKEOVER_H */
