/* node/client/stack/file/paths_impl.h - What paths.c and paths_apply.c share. */
#ifndef NODE_CLIENT_STACK_FILE_PATHS_IMPL_H
#define NODE_CLIENT_STACK_FILE_PATHS_IMPL_H

#include <jansson.h>

/* Returns the key (an absolute path, borrowed) of the entry in `roots` that contains `source`.
 * Returns NULL if there is none, so that `source` stays a bind mount. */
const char *paths_root_of(const json_t *roots, const char *source);

#endif /* NODE_CLIENT_STACK_FILE_PATHS_IMPL_H */
