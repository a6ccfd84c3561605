/* node/cli/spec/https.h - The option `--publish-host` edits the label that lists a service's host names. */
#ifndef NODE_CLI_SPEC_HTTPS_H
#define NODE_CLI_SPEC_HTTPS_H

#include "node/cli/spec/value.h"

/* An added host replaces the one with its name.  ERR_INVALID: the reason has been printed */
NODISCARD int spec_https_apply(const struct args *a, json_t *spec);

#endif /* NODE_CLI_SPEC_HTTPS_H */
