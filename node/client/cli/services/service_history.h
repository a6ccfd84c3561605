/* node/client/cli/services/service_history.h - Lists the revisions of a service, for `shoal service history`. */
#ifndef NODE_CLIENT_CLI_SERVICES_SERVICE_HISTORY_H
#define NODE_CLIENT_CLI_SERVICES_SERVICE_HISTORY_H

#include "node/client/cli/client/calls.h"

int service_history_run(struct invocation *in);

#endif /* NODE_CLIENT_CLI_SERVICES_SERVICE_HISTORY_H */
