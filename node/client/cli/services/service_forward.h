/* node/client/cli/services/service_forward.h - `shoal service forward` forwards a local port to a
 * service's port. */
#ifndef NODE_CLIENT_CLI_SERVICES_SERVICE_FORWARD_H
#define NODE_CLIENT_CLI_SERVICES_SERVICE_FORWARD_H

#include "node/client/cli/client/calls.h"

extern const struct option_def service_forward_options[];
int service_forward_run(struct invocation *in);

#endif /* NODE_CLIENT_CLI_SERVICES_SERVICE_FORWARD_H */
