/* node/cli/container_options.h - Options for what a container may use of its host. */
#ifndef NODE_CLI_CONTAINER_OPTIONS_H
#define NODE_CLI_CONTAINER_OPTIONS_H

#include "node/cli/args.h"

extern const struct option_def container_limit_options[]; /* those that can be changed later */

#endif /* NODE_CLI_CONTAINER_OPTIONS_H */
