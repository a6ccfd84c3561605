/* node/client/stack/file/paths_impl.h - What paths.c and paths_apply.c share. */
#ifndef NODE_CLIENT_STACK_FILE_PATHS_IMPL_H
#define NODE_CLIENT_STACK_FILE_PATHS_IMPL_H

#include <jansson.h>

/* Finds the entry of `roots` (see paths.h) that stores the path `source`. That is the entry for
 * `source` itself, or else for the nearest enclosing folder that has a volume. Returns the entry's
 * key (an absolute path, borrowed), or NULL if there is no such entry. */
const char *paths_root_of(const json_t *roots, const char *source);

#endif /* NODE_CLIENT_STACK_FILE_PATHS_IMPL_H */
