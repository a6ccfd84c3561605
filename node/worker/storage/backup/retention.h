/* node/worker/storage/backup/retention.h - Finds and removes the old snapshots of a backup repository.
 * These functions block. */
#ifndef NODE_WORKER_STORAGE_BACKUP_RETENTION_H
#define NODE_WORKER_STORAGE_BACKUP_RETENTION_H

#include "node/worker/storage/backup/restic.h"

/* Applies the retention rules in `s` (`keep_last`, `keep_daily` and so on) to the snapshots in `h`.
 * Sets `is_expired` on those that no rule keeps. Only snapshots with all of `tags` are considered.
 * If `s` has no rules, nothing expires. */
NODISCARD int retention_mark(const struct restic *r, const struct backup_settings *s,
                             const struct id *cluster, const char *tags, struct backup_history *h);

#define NOTHING_WAS_REMOVED "no old backup was removed, because the storage allows no deleting"

/* Removes the expired snapshots from the repository and from `h`.
 *   -EROFS: the storage allows no deleting; `h` stays as it is after any error */
NODISCARD int retention_forget(const struct restic *r, struct backup_history *h);

#endif /* NODE_WORKER_STORAGE_BACKUP_RETENTION_H */
