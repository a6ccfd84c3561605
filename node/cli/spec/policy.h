/* node/cli/spec/policy.h - Options that are short forms of the labels of node/object/policy.h. */
#ifndef NODE_CLI_SPEC_POLICY_H
#define NODE_CLI_SPEC_POLICY_H

#include "node/cli/spec/value.h"

/* For tables of options to include. */
extern const struct option_def service_policy_options[], cluster_policy_options[];

/* Change "Labels" of `spec`; an empty value removes a service's label. The manager checks the values.
 *   ERR_INVALID: the reason has been printed */
NODISCARD int spec_policy_of_service(const struct args *a, json_t *spec);
NODISCARD int spec_policy_of_cluster(const struct args *a, json_t *spec);

#endif /* NODE_CLI_SPEC_POLICY_H */
