/* node/client/cli/stacks/backup_notice.h - During a deploy, tells the user what is needed to back
 * up and restore the stack. `wanted` is the stack read from the Compose files, and `before` is the
 * stack's status before the deploy. */
#ifndef NODE_CLIENT_CLI_STACKS_BACKUP_NOTICE_H
#define NODE_CLIENT_CLI_STACKS_BACKUP_NOTICE_H

#include "node/client/stack/plan/deploy.h"

/* Prints what the user must keep outside the cluster in order to restore a backup. Does so only if
 * this deploy sets or changes the backup repository, its password, credentials or host key. */
void backup_notice_print(const json_t *wanted, const struct stack_status *before);

/* Says that the backups have ended, if the stack that was `removed` had some. */
void backup_notice_print_end(const char *name, const json_t *removed);

#endif /* NODE_CLIENT_CLI_STACKS_BACKUP_NOTICE_H */
