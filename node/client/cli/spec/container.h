/* node/client/cli/spec/container.h - These functions turn options into the request that creates a standalone
 * container. */
#ifndef NODE_CLIENT_CLI_SPEC_CONTAINER_H
#define NODE_CLIENT_CLI_SPEC_CONTAINER_H

#include <jansson.h>

#include "node/shared/options/args.h"

extern const struct option_def container_run_options[];

/* The first argument is the image, the others its command. NULL: the reason has been printed. */
json_t *container_spec_of(const struct args *a);

#endif /* NODE_CLIENT_CLI_SPEC_CONTAINER_H */
