/* node/shared/backup/backup_dir.h - Keeps the scheduled backups of one manager in a directory, and removes
 * the oldest ones. All calls block.
 *
 * Their names are "shoal-<node id>-20270131T120000Z.backup". Files with other names are never touched, so
 * managers can share a directory. */
#ifndef NODE_SHARED_BACKUP_BACKUP_DIR_H
#define NODE_SHARED_BACKUP_BACKUP_DIR_H

#include "node/shared/backup/backup.h"

/* The time of the node's newest backup that is not in the future; 0: none. */
wall_ns backup_dir_newest(const char *dir, const struct id *node, wall_ns now);

/* Creates `dir` if needed and adds a verified backup. Then removes the oldest others of that node until
 * `keep` are left. Errors of backup_file_write() */
NODISCARD int backup_dir_add(const char *dir, const struct backup_draft *draft, unsigned keep,
                             struct errmsg *why);

#endif /* NODE_SHARED_BACKUP_BACKUP_DIR_H */
