/* node/client/cli/client/log_follower.h - Prints a log. If the manager is lost while a service or stack is followed,
 * it continues through the next manager that answers, after the last line of each container. */
#ifndef NODE_CLIENT_CLI_CLIENT_LOG_FOLLOWER_H
#define NODE_CLIENT_CLI_CLIENT_LOG_FOLLOWER_H

#include "node/client/cli/client/calls.h"

/* `path` has no query; that comes from logs_options. Returns as client_stream(). */
NODISCARD int log_follower_run(struct invocation *in, const char *path);

#endif /* NODE_CLIENT_CLI_CLIENT_LOG_FOLLOWER_H */
