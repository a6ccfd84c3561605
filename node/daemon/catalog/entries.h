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
/* Since when the cluster has had the stack, in nanoseconds: its restore, or else its first backup. */
#define TAG_SINCE "since-"
/* The tag of a restic snapshot that stores container images. The tag's value is a hash of the
 * backup's list of images, including their names and digests. */
#define TAG_IMAGES "images-"
/* The tag that links a backup to its container images. The tag's value is the ID of the restic
 * snapshot with those images. */
#define TAG_USES "uses-"
/* A backup has one such tag for each volume without a claim; see entries_copy_tag(). */
#define TAG_INCOMPLETE "incomplete-" /* followed by 1: the manifest has a gap */
#define TAG_COPY       "copy-"
#define TAG_MISSING    "missing-" /* followed by the number of the manifest's records in `missing` */

struct copy_tag {
    char text[sizeof(TAG_COPY) + 16];
};

/* Returns the tag that stands for the part's volume and node, whichever repository has the part. */
struct copy_tag entries_copy_tag(const struct saved_volume *part);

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

/* An incomplete backup does not count for the retention. So for each that stays, this keeps one more of the complete
 * backups before it. `own` has the backups of one stack. */
void entries_spare_complete(struct backup_history *own);

/* Returns the value of TAG_SINCE that the backups of `stack` by `cluster` have so far, or 0 if there
 * are none. For backups before 0.16 it is the time of the oldest. */
wall_ns entries_since(const struct backup_history *catalog, const char *stack, const char *cluster);

/* Returns the time of the newest backup of `stack` that any cluster but `cluster` has made after
 * `since`, or 0. */
wall_ns entries_rival(const struct backup_history *catalog, const char *stack, const char *cluster,
                      wall_ns since);

/* Checks that the newest backup, `chosen`, is the one that a user means. That is open if an entry
 * cannot be read, or if two clusters have had the stack side by side in the week before.  ERR_INVALID */
NODISCARD int entries_check_newest(const struct backup_history *catalog,
                                   const struct catalog_row *chosen, struct errmsg *why);

/* These two functions mark a snapshot as expired if `cluster` made it and no remaining backup
 * needs it. `unfinished` has the IDs of the backups that the catalog may yet get. */
void entries_expire_images(struct backup_history *catalog, const struct id *cluster);
void entries_expire_parts(struct backup_history *volume, const struct backup_history *catalog,
                          const struct id *cluster, const struct str_list *unfinished);

#endif /* NODE_DAEMON_CATALOG_ENTRIES_H */
