/* node/client/cli/client/dial_stdio.h - Connects standard input and output to the API. Clients run this over SSH. */
#ifndef NODE_CLIENT_CLI_CLIENT_DIAL_STDIO_H
#define NODE_CLIENT_CLI_CLIENT_DIAL_STDIO_H

#include "node/client/cli/client/calls.h"

int dial_stdio_run(struct invocation *in);
extern const struct option_def dial_stdio_options[];

#endif /* NODE_CLIENT_CLI_CLIENT_DIAL_STDIO_H */
