/* node/client/stack/build/node_files.h - Packs the files that a stopped service has in a bind mount on
 * its node, as path_images.h packs those of the client. No service is changed here. */
#ifndef NODE_CLIENT_STACK_BUILD_NODE_FILES_H
#define NODE_CLIENT_STACK_BUILD_NODE_FILES_H

#include "node/client/stack/plan/api.h"

/* Gives an "Image" to each entry of `roots` (see paths.h) that has "From". Its writers must have
 * stopped. Returns false after printing an error. */
bool stack_fetch_paths(struct stack_api *api, const char *stack, json_t *roots);

#endif /* NODE_CLIENT_STACK_BUILD_NODE_FILES_H */
