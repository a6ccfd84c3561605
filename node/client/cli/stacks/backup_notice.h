/* node/client/cli/stacks/backup_notice.h - Tells the user during a deploy what the stack's backups
 * need. `wanted` is the stack read from the Compose files, and `before` is its status before the
 * deploy. */
#ifndef NODE_CLIENT_CLI_STACKS_BACKUP_NOTICE_H
#define NODE_CLIENT_CLI_STACKS_BACKUP_NOTICE_H

#include "node/client/stack/plan/deploy.h"

/* Prints an error and returns false if a manager is too old for the backups that the files ask
 * for. */
bool backup_notice_check(const json_t *wanted, const struct stack_status *before);

/* Prints what the user must keep outside the cluster in order to restore a backup. Does so only if
 * this deploy sets or changes the backup repository, its password, credentials or host key. */
void backup_notice_print(const json_t *wanted, const struct stack_status *before);

#endif /* NODE_CLIENT_CLI_STACKS_BACKUP_NOTICE_H */
