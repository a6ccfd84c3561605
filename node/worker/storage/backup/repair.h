/* node/worker/storage/backup/repair.h - Checks a repository before a backup, and repairs it. Blocks.
 *
 * restic stores no data that its index lists. So once the storage has lost or changed a file, the
 * index must forget that file; the next snapshot then stores again whatever the node still has. */
#ifndef NODE_WORKER_STORAGE_BACKUP_REPAIR_H
#define NODE_WORKER_STORAGE_BACKUP_REPAIR_H

#include "node/worker/storage/backup/restic.h"

struct repair {
    bool was_damaged;   /* so an earlier snapshot may be incomplete */
    bool has_lost_data; /* that the index has listed until now */
    const char *remark; /* for a backup that succeeds, or "" */
    /* If the index still lists such data: the value for TAG_DAMAGED, and the backup's error. Otherwise "". */
    char damage[8 + 1];
    struct errmsg error;
};

/* `h` lists the repository. This does not fail, because a backup that may be incomplete is better
 * than none. */
void repair_repository(const struct restic *r, const struct backup_history *h, struct repair *out);

#endif /* NODE_WORKER_STORAGE_BACKUP_REPAIR_H */
