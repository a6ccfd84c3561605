/* node/daemon/catalog/entries.h - Decides which backup to restore, and which restic snapshots are
 * no longer needed. Pure.
 *
 * The catalog is a restic repository with one snapshot for each stack backup. The decisions are
 * based on the tags of the snapshots. */
#ifndef NODE_DAEMON_CATALOG_ENTRIES_H
#define NODE_DAEMON_CATALOG_ENTRIES_H

#include "node/shared/object/catalog.h"
#include "node/worker/storage/backup/history.h"

#define TAG_TAKEN "taken-" /* when the data was captured, in nanoseconds */
/* The tag of a restic snapshot that stores container images. The tag's value is a hash of the
 * backup's list of images, including their names and digests. */
#define TAG_IMAGES "images-"
/* The tag that links a backup to its container images. The tag's value is the ID of the restic
 * snapshot with those images. */
#define TAG_USES "uses-"

/* Returns the last snapshot with the tag `prefix` + `value`, or NULL. The result is borrowed. */
const struct snapshot_record *entries_find(const struct backup_history *h, const char *prefix,
                                           const char *value);

/* Appends the backups of `stack`, or of all stacks if it is "", oldest first.  -ENOMEM */
NODISCARD int entries_list(const struct backup_history *catalog, const char *stack,
                           struct catalog_row_list *out);

/* Chooses the backup that the request asks for. `all` has the backups of all stacks, and *out
 * borrows from it.  ERR_NOT_FOUND, ERR_INVALID */
NODISCARD int entries_choose(const struct catalog_row_list *all, const struct catalog_request *r,
                             wall_ns now, const struct catalog_row **out, struct errmsg *why);

/* Detects whether two clusters back up the same stack, as can happen after a practice restore.
 * Searches the week leading up to the backup `chosen` for backups from a different cluster. Returns
 * the time of the latest one, or 0 if there is none. */
wall_ns entries_other_cluster(const struct backup_history *catalog,
                              const struct catalog_row *chosen);

/* These two functions mark a snapshot as expired if `cluster` made it and no remaining backup
 * needs it. */
void entries_expire_images(struct backup_history *catalog, const struct id *cluster);
void entries_expire_parts(struct backup_history *volume, const struct backup_history *catalog,
                          const struct id *cluster);

#endif /* NODE_DAEMON_CATALOG_ENTRIES_H */
