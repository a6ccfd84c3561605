/* node/client/stack/import/sharing.h - Finds the containers that stay with Docker, and use files that the stack
 * gets a copy of. After the import they would no longer see the same files. It makes no request and touches no file. */
#ifndef NODE_CLIENT_STACK_IMPORT_SHARING_H
#define NODE_CLIENT_STACK_IMPORT_SHARING_H

#include "node/client/stack/file/stack.h"

/* Refuses a running container outside the project that mounts files which the import copies. If
 * it is stopped, or mounts a folder above them, `notes` gets a text instead. `plan`: plan.h;
 * `others`: docker.h.  ERR_CONFLICT */
NODISCARD int import_check_sharing(const json_t *plan, const json_t *others, json_t *notes,
                                   struct errmsg *why);

#endif /* NODE_CLIENT_STACK_IMPORT_SHARING_H */
