/* node/manager/stacks/backup/life.h - Keeps the role `deploy` from shortening the life of
 * backups: docs/reference/deploy-role.md. Pure.
 *
 * Its request succeeds, with other labels than it has asked for. So the stored specs say what holds,
 * whoever changes them next. Both functions append warnings, and may fail with -ENOMEM. */
#ifndef NODE_MANAGER_STACKS_BACKUP_LIFE_H
#define NODE_MANAGER_STACKS_BACKUP_LIFE_H

#include "node/shared/store/store.h"

/* For a stack's deploy or rollback, before its admission. */
NODISCARD int backup_life_keep(const struct store *s, struct stack_service_list *services,
                               struct str_list *warnings);

/* For the services that an admitted transaction writes. */
NODISCARD int backup_life_keep_in(const struct store *s, struct transaction *t,
                                  struct str_list *warnings);

#endif /* NODE_MANAGER_STACKS_BACKUP_LIFE_H */
