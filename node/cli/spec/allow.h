/* node/cli/spec/allow.h - The option `--allow` edits the rules of node/object/allow.h. */
#ifndef NODE_CLI_SPEC_ALLOW_H
#define NODE_CLI_SPEC_ALLOW_H

#include "node/cli/spec/value.h"

/* Without its last rule the label stays, empty: taking a permission away never opens a service.
 *   ERR_INVALID: the reason has been printed */
NODISCARD int spec_allow_apply(const struct args *a, json_t *spec);

#endif /* NODE_CLI_SPEC_ALLOW_H */
