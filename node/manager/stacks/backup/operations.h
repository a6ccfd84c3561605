/* node/manager/stacks/backup/operations.h - Describes a stack's backups and trial restores
 * for `shoal operation`. Pure. */
#ifndef NODE_MANAGER_STACKS_BACKUP_OPERATIONS_H
#define NODE_MANAGER_STACKS_BACKUP_OPERATIONS_H

#include "node/shared/object/operation.h"
#include "node/shared/store/store.h"

enum error_detail {
    ERROR_OUTLINE,
    /* The full error, which may include output from the repository or from a backup hook. */
    ERROR_WHOLE
};

/* These two functions fill in the state and message of a stack's backup or trial restore. `op` must
 * have been initialized by operation_init(). -ENOMEM */
NODISCARD int operation_of_stack_backup(struct operation *op, const struct store *s,
                                        const struct stack *st, enum error_detail detail);
NODISCARD int operation_of_stack_trial(struct operation *op, const struct store *s,
                                       const struct stack *st, enum error_detail detail);

#endif /* NODE_MANAGER_STACKS_BACKUP_OPERATIONS_H */
