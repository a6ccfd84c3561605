/* node/client/cli/spec/env.h - These functions read environment variables from options and from files. */
#ifndef NODE_CLIENT_CLI_SPEC_ENV_H
#define NODE_CLIENT_CLI_SPEC_ENV_H

#include "node/client/cli/spec/list.h"

/* Adds the variables of each file that `--env-file` names to the list at `path`. A line is
 * KEY=VALUE, or KEY to copy our own variable. Blank lines and lines that start with '#' are
 * ignored.  ERR_INVALID, negative errno: the reason has been printed */
NODISCARD int spec_env_files(const struct args *a, const char *path, json_t *spec);

#endif /* NODE_CLIENT_CLI_SPEC_ENV_H */
