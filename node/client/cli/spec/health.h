/* node/client/cli/spec/health.h - These options describe the health check of a service or a standalone container. */
#ifndef NODE_CLIENT_CLI_SPEC_HEALTH_H
#define NODE_CLIENT_CLI_SPEC_HEALTH_H

#include "node/client/cli/spec/value.h"

/* For tables of options to include. */
extern const struct option_def spec_health_options[];

/* Changes "Healthcheck" of `container`.  ERR_INVALID: the reason has been printed */
NODISCARD int spec_health_apply(const struct args *a, json_t *container);

#endif /* NODE_CLIENT_CLI_SPEC_HEALTH_H */
