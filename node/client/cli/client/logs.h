/* node/client/cli/client/logs.h - Prints Docker's log streams, whose frames are 8 bytes of header and then text. */
#ifndef NODE_CLIENT_CLI_CLIENT_LOGS_H
#define NODE_CLIENT_CLI_CLIENT_LOGS_H

#include "base/buf.h"
#include "node/client/cli/client/calls.h"

extern const struct option_def logs_options[];

/* Prints the whole frames of a stream that comes in pieces; keeps the rest in `rest` for the next
 * one. False: out of memory, or the node has reported a failure, which has been printed. */
bool logs_print(struct buf *rest, const uint8_t *bytes, size_t len);

/* Runs a `logs` command: prints the log of the object named on the command line. `prefix` is the
 * API route for that kind of object, such as "/services"; see by_service_locate_log(). The
 * command's options are `logs_options`. */
int logs_run(struct invocation *in, const char *prefix);

#endif /* NODE_CLIENT_CLI_CLIENT_LOGS_H */
