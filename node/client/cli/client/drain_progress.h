/* node/client/cli/client/drain_progress.h - Finds out how far a drain is, from a manager without GET /operations. */
#ifndef NODE_CLIENT_CLI_CLIENT_DRAIN_PROGRESS_H
#define NODE_CLIENT_CLI_CLIENT_DRAIN_PROGRESS_H

#include "node/client/cli/client/wait.h"
#include "node/shared/object/operation.h"

/* Completes the record of a drain. `idle` is zero at the first call, and adds up the time for which no
 * volume of the node was seen moving. False: a request has failed and said why, or `why` says it. */
bool drain_progress_read(struct waiter *w, struct invocation *in, wall_ns *idle,
                         struct operation *op, struct errmsg *why);

#endif /* NODE_CLIENT_CLI_CLIENT_DRAIN_PROGRESS_H */
