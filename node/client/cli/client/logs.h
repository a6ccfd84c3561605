/* node/client/cli/client/logs.h - Prints Docker's log streams, whose frames are 8 bytes of header and then text. */
#ifndef NODE_CLIENT_CLI_CLIENT_LOGS_H
#define NODE_CLIENT_CLI_CLIENT_LOGS_H

#include "base/buf.h"
#include "node/client/cli/client/calls.h"

extern const struct option_def logs_options[];

/* Prints the whole frames of a stream that comes in pieces; keeps the rest in `rest` for the next
 * one. False: out of memory. */
bool logs_print(struct buf *rest, const uint8_t *bytes, size_t len);

/* Prints the log from GET <prefix>/<argument>/logs, using the options above. The command's argument
 * is resolved by by_service_locate_log(). */
int logs_run(struct invocation *in, const char *prefix);

#endif /* NODE_CLIENT_CLI_CLIENT_LOGS_H */
