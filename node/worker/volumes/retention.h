/* node/worker/volumes/retention.h - Finds and removes the old snapshots of a backup repository.
 * These functions block. */
#ifndef NODE_WORKER_VOLUMES_RETENTION_H
#define NODE_WORKER_VOLUMES_RETENTION_H

#include "node/worker/volumes/restic.h"

/* Sets `is_expired` on each snapshot in `h` that has all of `tags` and is not retained by any
 * --keep option. */
NODISCARD int retention_mark(const struct restic *r, const struct backup_settings *s,
                             const struct id *cluster, const char *tags, struct backup_history *h);

/* Removes the expired snapshots from the repository and from `h`. */
NODISCARD int retention_forget(const struct restic *r, struct backup_history *h);

#endif /* NODE_WORKER_VOLUMES_RETENTION_H */
