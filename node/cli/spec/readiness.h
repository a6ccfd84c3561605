/* node/cli/spec/readiness.h - The options --ready-*: short forms of labels of the container. */
#ifndef NODE_CLI_SPEC_READINESS_H
#define NODE_CLI_SPEC_READINESS_H

#include "node/cli/spec/value.h"

extern const struct option_def spec_readiness_options[];

/* The manager checks the values.  ERR_INVALID: the reason has been printed */
NODISCARD int spec_readiness_apply(const struct args *a, json_t *container);

#endif /* NODE_CLI_SPEC_READINESS_H */
