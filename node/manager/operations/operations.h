/* node/manager/operations/operations.h - Computes the records of long operations from the store. Pure.
 *
 * The record and its IDs are described in node/shared/object/operation.h. A new kind is a constant there, and one
 * function with its row in the table of operations.c. */
#ifndef NODE_MANAGER_OPERATIONS_OPERATIONS_H
#define NODE_MANAGER_OPERATIONS_OPERATIONS_H

#include "node/shared/object/operation.h"
#include "node/shared/object/role.h"
#include "node/shared/store/store.h"

/* Lists, kind by kind, the present or last operation of each target, as far as `role` may see it. The
 * error of a backup is only outlined, because a list also goes to the web page and to doctor. The
 * caller frees *out with operations_deinit(), also after an error.  -ENOMEM */
NODISCARD int operations_list(const struct store *s, wall_ns now, enum access_role role,
                              struct operation_list *out);
void operations_deinit(struct operation_list *list);

/* Computes the record with that ID. The caller owns *out, which is zeroed, also after an error.
 *   ERR_INVALID    it is no ID
 *   ERR_FORBIDDEN  `role` may not see that kind
 *   -ENOMEM */
NODISCARD int operations_get(const struct store *s, wall_ns now, enum access_role role,
                             const char *id, struct operation *out, struct errmsg *why);

#endif /* NODE_MANAGER_OPERATIONS_OPERATIONS_H */
