/* node/cli/container_copy.h - `shoal container cp`, with the rules of `docker cp`. */
#ifndef NODE_CLI_CONTAINER_COPY_H
#define NODE_CLI_CONTAINER_COPY_H

#include "node/cli/client/calls.h"

extern const struct option_def container_copy_options[];
int run_container_copy(struct invocation *in);

#endif /* NODE_CLI_CONTAINER_COPY_H */
