/* node/client/stack/import/sharing.h - Finds Docker containers that are not being imported, but
 * share files with the imported project. The stack gets a copy of those files, so the two sides
 * would no longer see each other's changes. This module makes no request and touches no file. */
#ifndef NODE_CLIENT_STACK_IMPORT_SHARING_H
#define NODE_CLIENT_STACK_IMPORT_SHARING_H

#include "node/client/stack/file/stack.h"

/* Checks whether containers outside the project use any path that the import will copy. `others`
 * lists those containers (see docker.h), and `plan` lists the paths (see plan.h).
 *
 * Returns ERR_CONFLICT if a running container mounts such a path. If the container is stopped, or
 * mounts a parent folder, adds a warning to `notes` instead. Files that both the container and the
 * stack only read are ignored. */
NODISCARD int import_check_sharing(const json_t *plan, const json_t *others, json_t *notes,
                                   struct errmsg *why);

/* Adds to `group` (group.h) the other projects that would cause such a conflict over one of the `roots`. */
void import_find_sharers(const json_t *project, const json_t *roots, json_t *group);

#endif /* NODE_CLIENT_STACK_IMPORT_SHARING_H */
