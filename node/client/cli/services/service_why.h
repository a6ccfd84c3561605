/* node/client/cli/services/service_why.h - Implements `shoal service why`, which explains why a
 * service is not running as specified. */
#ifndef NODE_CLIENT_CLI_SERVICES_SERVICE_WHY_H
#define NODE_CLIENT_CLI_SERVICES_SERVICE_WHY_H

#include "node/client/cli/client/calls.h"

int service_why_run(struct invocation *in); /* service why SERVICE */

#endif /* NODE_CLIENT_CLI_SERVICES_SERVICE_WHY_H */
