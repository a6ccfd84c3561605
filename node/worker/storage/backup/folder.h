/* node/worker/storage/backup/folder.h - Saves what is not a plain volume: a path of the host, or a volume with mount
 * options. The command has that path or name in place of a volume's. The functions run on the job's thread. */
#ifndef NODE_WORKER_STORAGE_BACKUP_FOLDER_H
#define NODE_WORKER_STORAGE_BACKUP_FOLDER_H

#include "node/shared/object/stack_backups.h"
#include "node/worker/storage/copier_impl.h"

bool folder_is_saved_by(const struct copy *c);

/* Returns the enum saved_form of what is there. Fails if a copy would not have its files, or would have Shoal's own. */
NODISCARD int folder_examine(struct copy *c);

/* Does for a path that is no directory what run_send() does for one. */
NODISCARD int folder_copy_file(struct copy *c, enum saved_form form);

#endif /* NODE_WORKER_STORAGE_BACKUP_FOLDER_H */
