/* node/cli/client/drain_progress.h - Follows the drain of a node. */
#ifndef NODE_CLI_CLIENT_DRAIN_PROGRESS_H
#define NODE_CLI_CLIENT_DRAIN_PROGRESS_H

#include "node/cli/client/calls.h"

/* EXIT_OK once the node has reported the end of all its tasks and holds no claimed volume. EXIT_ERROR,
 * with the reason printed, when one of them cannot leave, or the node is down or no longer drained. */
int drain_wait(struct invocation *in, const char *node);

#endif /* NODE_CLI_CLIENT_DRAIN_PROGRESS_H */
