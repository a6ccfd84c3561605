/* node/daemon/catalog/entries.h - Decides from the tags of a catalog's snapshots which backup a restore takes, and which
 * snapshots no backup needs any more. Pure. */
#ifndef NODE_DAEMON_CATALOG_ENTRIES_H
#define NODE_DAEMON_CATALOG_ENTRIES_H

#include "node/shared/object/catalog.h"
#include "node/worker/volumes/history.h"

#define TAG_TAKEN  "taken-"  /* the time of the data, in nanoseconds */
#define TAG_IMAGES "images-" /* of a snapshot with images: a hash of their digests */
#define TAG_USES   "uses-"   /* the ID of that snapshot */

/* Borrows the last snapshot that has the tag; NULL: none. */
const struct snapshot_record *entries_find(const struct backup_history *h, const char *prefix,
                                           const char *value);

/* Appends the backups of the stack, or with "" of all, in the order of their times.  -ENOMEM */
NODISCARD int entries_list(const struct backup_history *catalog, const char *stack,
                           struct catalog_row_list *out);

/* `all` has the backups of all stacks, and *out borrows from it.  ERR_NOT_FOUND, ERR_INVALID */
NODISCARD int entries_choose(const struct catalog_row_list *all, const struct catalog_request *r,
                             wall_ns now, const struct catalog_row **out, struct errmsg *why);

/* Returns the time of the last backup of that stack which another cluster has made in the week before; 0: none. One of the
 * two clusters may be a forgotten rehearsal. */
wall_ns entries_other_cluster(const struct backup_history *catalog,
                              const struct catalog_row *chosen);

/* These two mark snapshots as expired that `cluster` has made, and that no backup needs which stays in the catalog. */
void entries_expire_images(struct backup_history *catalog, const struct id *cluster);
void entries_expire_parts(struct backup_history *volume, const struct backup_history *catalog,
                          const struct id *cluster);

#endif /* NODE_DAEMON_CATALOG_ENTRIES_H */
