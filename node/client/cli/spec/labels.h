/* node/client/cli/spec/labels.h - These options are short forms of the labels in node/shared/object/labels.h. */
#ifndef NODE_CLIENT_CLI_SPEC_LABELS_H
#define NODE_CLIENT_CLI_SPEC_LABELS_H

#include "node/client/cli/spec/value.h"
#include "node/shared/object/labels.h"

/* For tables of options to include. The first also has those for labels of the container. */
extern const struct option_def service_label_options[], cluster_label_options[],
    proxy_label_options[];

/* Changes "Labels" of `object` by the options for that place. An empty value removes a label of a service
 * or its container. Except for choices, the manager checks the values.
 *   ERR_INVALID: the reason has been printed */
NODISCARD int spec_labels_apply(const struct args *a, enum label_place place, json_t *object);

/* Prints the warnings about these KEY=VALUE, for requests whose answer has no room for any. */
void spec_labels_warn(const struct str_list *pairs, enum label_place place);

#endif /* NODE_CLIENT_CLI_SPEC_LABELS_H */
