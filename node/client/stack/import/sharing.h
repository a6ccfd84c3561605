/* node/client/stack/import/sharing.h - Finds the containers that stay with Docker, and use files that the stack
 * gets a copy of. After the import they would no longer see the same files. It makes no request and touches no file. */
#ifndef NODE_CLIENT_STACK_IMPORT_SHARING_H
#define NODE_CLIENT_STACK_IMPORT_SHARING_H

#include "node/client/stack/file/stack.h"

/* Returns ERR_CONFLICT if a running container in `others` mounts files that the import copies. If
 * the container is stopped, or mounts a parent folder, adds a line to `notes` instead. See plan.h
 * for `plan`, and docker.h for `others`. */
NODISCARD int import_check_sharing(const json_t *plan, const json_t *others, json_t *notes,
                                   struct errmsg *why);

#endif /* NODE_CLIENT_STACK_IMPORT_SHARING_H */
