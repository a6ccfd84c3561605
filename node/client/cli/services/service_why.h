/* node/client/cli/services/service_why.h - Prints what keeps a service from running as its spec says. */
#ifndef NODE_CLIENT_CLI_SERVICES_SERVICE_WHY_H
#define NODE_CLIENT_CLI_SERVICES_SERVICE_WHY_H

#include "node/client/cli/client/calls.h"

int service_why_run(struct invocation *in); /* service why SERVICE */

#endif /* NODE_CLIENT_CLI_SERVICES_SERVICE_WHY_H */
