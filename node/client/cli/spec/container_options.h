/* node/client/cli/spec/container_options.h - These options say what a standalone container may use of its host. */
#ifndef NODE_CLIENT_CLI_SPEC_CONTAINER_OPTIONS_H
#define NODE_CLIENT_CLI_SPEC_CONTAINER_OPTIONS_H

#include <jansson.h>

#include "node/shared/options/args.h"

extern const struct option_def container_limit_options[]; /* those that can be changed later */
extern const struct option_def container_access_options[];

/* Puts --device into the body of a creation; the table places the other options. */
void container_devices_apply(const struct args *a, json_t *body);

#endif /* NODE_CLIENT_CLI_SPEC_CONTAINER_OPTIONS_H */
