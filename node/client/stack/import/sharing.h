/* node/client/stack/import/sharing.h - Finds Docker containers that are not being imported, but
 * share files with the imported project. The stack gets a copy of those files, so the two sides
 * would no longer see each other's changes. This module makes no request and touches no file. */
#ifndef NODE_CLIENT_STACK_IMPORT_SHARING_H
#define NODE_CLIENT_STACK_IMPORT_SHARING_H

#include "node/client/stack/file/stack.h"

/* Returns ERR_CONFLICT if a running container in `others` mounts files that the import copies. If
 * the container is stopped, or mounts a parent folder, adds a line to `notes` instead. See plan.h
 * for `plan`, and docker.h for `others`. */
NODISCARD int import_check_sharing(const json_t *plan, const json_t *others, json_t *notes,
                                   struct errmsg *why);

#endif /* NODE_CLIENT_STACK_IMPORT_SHARING_H */
