/* node/manager/stacks/data/unmatched.h - Finds the entries of a label that name data which does not exist. Pure.
 *
 * A new entry is refused if it certainly matches nothing. It gets a warning if it can only mean a VOLUME of an image
 * that no task has run. An entry that the service has already never blocks a change. */
#ifndef NODE_MANAGER_STACKS_DATA_UNMATCHED_H
#define NODE_MANAGER_STACKS_DATA_UNMATCHED_H

#include "node/shared/object/stack.h"
#include "node/shared/store/store.h"

/* Checks LABEL_MOUNTS.  ERR_INVALID, -ENOMEM */
NODISCARD int unmatched_check_marks(const struct store *s, const struct service_spec *spec,
                                    struct str_list *warnings, struct errmsg *why);

/* Checks what the backups of a stack exclude and include. `services` are those of its deploy.  ERR_INVALID, -ENOMEM */
NODISCARD int unmatched_check_backups(const struct store *s,
                                      const struct stack_service_list *services,
                                      struct str_list *warnings, struct errmsg *why);

#endif /* NODE_MANAGER_STACKS_DATA_UNMATCHED_H */
