/* node/worker/storage/transfer/rsync.h - Runs rsync at the two ends of a copy, each with a socket to the other:
 * docs/decisions/volume-sets.md.
 *
 * For the thread of a background job: these calls block, and leave it in a mount namespace of its own, in
 * which no symbolic link below the directory is followed and no device there can be opened. */
#ifndef NODE_WORKER_STORAGE_TRANSFER_RSYNC_H
#define NODE_WORKER_STORAGE_TRANSFER_RSYNC_H

#include "base/threads/background_job.h"
#include "node/worker/space/space_rules.h"

NODISCARD int rsync_check(struct errmsg *f); /* that it is installed */

enum rsync_files {
    RSYNC_ALL,       /* compares the contents of every file, and deletes */
    RSYNC_DIFFERING, /* only of those whose size or mtime differs, and deletes */
    RSYNC_LISTED,    /* of those in `list_fd` */
};

struct rsync_pass {
    enum rsync_files which;
    int list_fd;
    bool has_holes; /* zeros become holes; the receiver then has to look at every byte */
};

/* Results besides 0 and errors, with `errmsg` set. A volume in use causes both. */
enum { RSYNC_VANISHED = 1, RSYNC_PARTIAL = 2 };

NODISCARD int rsync_send(struct background_job *bg, const char *dir, const struct rsync_pass *pass,
                         int socket);

/* The same to a directory of this node. This and the next two stop at `min_free` with -ENOSPC. */
NODISCARD int rsync_copy(struct background_job *bg, const char *dir, const struct rsync_pass *pass,
                         const char *to, const struct disk_limit *min_free);

/* Copies all of a directory that nothing uses, or fails. It enters no namespace. */
NODISCARD int rsync_clone(struct background_job *bg, const char *dir, const char *to,
                          const struct disk_limit *min_free);

/* Writes to `staging`/data, in a chroot. */
NODISCARD int rsync_receive(struct background_job *bg, const char *staging, int socket,
                            const struct disk_limit *min_free);

#endif /* NODE_WORKER_STORAGE_TRANSFER_RSYNC_H */
