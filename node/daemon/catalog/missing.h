/* node/daemon/catalog/missing.h - Follows the volumes without a claim whose data a stack's earlier
 * backup has, and its newest lacks. Pure.
 *
 * Such a volume stays behind when its task is replaced or moves, and the next task gets an empty one.
 * Each manifest records these volumes, and the next backup takes the record over.
 *
 * A record is in one of three states:
 *   awaited  the stack still has the volume, but its node has not saved it
 *   ending   nothing will bring the data into a backup again; its last backup stays until a date
 *   ended    the retention may remove that backup; the record stays while a backup has the volume's tag */
#ifndef NODE_DAEMON_CATALOG_MISSING_H
#define NODE_DAEMON_CATALOG_MISSING_H

#include "node/shared/object/catalog.h"
#include "node/worker/storage/backup/history.h"

#define MISSING_KEPT_NS (30 * 86400 * (int64_t)NS_PER_S)

/* Fills `m->missing`, by comparing `m` with the manifest of the stack's previous backup.
 * `restored_from` is the time of the backup from which the stack was last restored, or 0.  -ENOMEM */
NODISCARD int missing_follow(struct stack_manifest *m, const struct stack_manifest *previous,
                             const struct backup_history *catalog, wall_ns restored_from);

/* Keeps the last backup of each volume without a claim that `m` lacks, unless its record has ended.
 * `own` has the backups of the stack.  -ENOMEM */
NODISCARD int missing_spare(struct backup_history *own, const struct stack_manifest *m);

/* Appends a sentence for each record that has not ended, and whose backup `catalog` lists. The newest
 * comes first.  -ENOMEM */
NODISCARD int missing_describe(const struct stack_manifest *m, const struct backup_history *catalog,
                               struct str_list *out);

/* Joins as many of those sentences as fit into a finding. */
struct errmsg missing_summarize(const char *stack, const struct str_list *sentences);

/* Whether a record has begun to end with this backup. */
bool missing_has_news(const struct stack_manifest *m);

#endif /* NODE_DAEMON_CATALOG_MISSING_H */
