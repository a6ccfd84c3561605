/* node/client/cli/spec/sidecars.h - The option --sidecar edits a service's sidecars, which are JSON in a label of the
 * container. */
#ifndef NODE_CLIENT_CLI_SPEC_SIDECARS_H
#define NODE_CLIENT_CLI_SPEC_SIDECARS_H

#include "node/client/cli/spec/list.h"

/* Applies the options that `add` and `remove` name; `remove` may be NULL.
 *   ERR_INVALID: the reason has been printed; -ENOMEM */
NODISCARD int spec_sidecars_apply(const struct args *a, const char *add, const char *remove,
                                  json_t *spec);

#endif /* NODE_CLIENT_CLI_SPEC_SIDECARS_H */
