/* node/cli/service_why.h - Prints what keeps a service from running as its spec says. */
#ifndef NODE_CLI_SERVICE_WHY_H
#define NODE_CLI_SERVICE_WHY_H

#include "node/cli/client/calls.h"

int service_why_run(struct invocation *in); /* service why SERVICE */

#endif /* NODE_CLI_SERVICE_WHY_H */
