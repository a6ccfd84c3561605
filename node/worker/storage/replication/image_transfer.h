/* node/worker/storage/replication/image_transfer.h - Copies files into or out of the image of a mirrored copy, which
 * no process serves meanwhile. For the thread of the copy's background job. */
#ifndef NODE_WORKER_STORAGE_REPLICATION_IMAGE_TRANSFER_H
#define NODE_WORKER_STORAGE_REPLICATION_IMAGE_TRANSFER_H

#include "node/worker/storage/copier_impl.h"

struct image_work {
    /* Runs on a thread of its own, for which the image is mounted on mirror_dir(). `inner` is the volume's directory
     * in that mount. A thin image shows only the free space of its disk. */
    int (*run)(struct copy *c, const char *inner, void *arg);
    void *arg;
    bool is_read_only;
};

/* After a success, all that `run` has written is on disk.  -EROFS: the journal must be replayed first */
NODISCARD int image_transfer(struct copy *c, const struct image_work *work);

#endif /* NODE_WORKER_STORAGE_REPLICATION_IMAGE_TRANSFER_H */
