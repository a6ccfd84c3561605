/* node/client/stack/file/paths_impl.h - What paths.c and paths_apply.c share. */
#ifndef NODE_CLIENT_STACK_FILE_PATHS_IMPL_H
#define NODE_CLIENT_STACK_FILE_PATHS_IMPL_H

#include <jansson.h>

/* Finds the entry of `roots` (see paths.h) that contains the path `source`, and returns its key: an
 * absolute path, borrowed. NULL means that no entry contains `source`, which then stays a bind
 * mount. */
const char *paths_root_of(const json_t *roots, const char *source);

#endif /* NODE_CLIENT_STACK_FILE_PATHS_IMPL_H */
