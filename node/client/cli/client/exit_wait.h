/* node/client/cli/client/exit_wait.h - Waits for the exit code of a container from before its start: a container
 * that is removed when it stops has no exit code to read afterwards. */
#ifndef NODE_CLIENT_CLI_CLIENT_EXIT_WAIT_H
#define NODE_CLIENT_CLI_CLIENT_EXIT_WAIT_H

#include "base/attr.h"

/* A request that is answered later; returns its connection, or an error that has been printed.
 * `removed`: answered when the container is removed, else when it stops. */
NODISCARD int exit_wait_begin(const char *socket, const char *id, bool removed);

/* Whether the answer comes within so many milliseconds. */
bool exit_wait_is_over(int connection, int ms);

/* Waits for the answer and closes the connection. The exit code; negative: there is none, it has
 * been printed why. */
NODISCARD int exit_wait_end(int connection);

#endif /* NODE_CLIENT_CLI_CLIENT_EXIT_WAIT_H */
