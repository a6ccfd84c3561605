/* node/client/cli/spec/list_labels.h - The options `--publish-host` and `--allow` edit labels that hold
 * lists: a service's host names, and its rules of node/shared/object/allow.h. */
#ifndef NODE_CLIENT_CLI_SPEC_LIST_LABELS_H
#define NODE_CLIENT_CLI_SPEC_LIST_LABELS_H

#include "node/client/cli/spec/value.h"

/* An added host replaces the one with its name. Without its last rule the label of rules stays,
 * empty: taking a permission away never opens a service.  ERR_INVALID: the reason has been printed */
NODISCARD int spec_list_labels_apply(const struct args *a, json_t *spec);

#endif /* NODE_CLIENT_CLI_SPEC_LIST_LABELS_H */
