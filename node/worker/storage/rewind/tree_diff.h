/* node/worker/storage/rewind/tree_diff.h - Lists the files that differ between two states of one file
 * system. The comparison blocks the calling thread. */
#ifndef NODE_WORKER_STORAGE_REWIND_TREE_DIFF_H
#define NODE_WORKER_STORAGE_REWIND_TREE_DIFF_H

#include <stdatomic.h>

#include "base/attr.h"

#define TREE_DIFF_DEPTH_MAX 200

enum tree_change { TREE_ADDED = 'A', TREE_CHANGED = 'C', TREE_DELETED = 'D' };

struct tree_diff {
    /* Called for each file that differs. A directory's path ends with a slash. Returning an error
     * stops the comparison. */
    int (*on_change)(void *ctx, enum tree_change change, const char *path);
    void *ctx;
    const atomic_bool *is_cancelled;
};

/* Compares two directory trees, visiting the files in name order. Files are compared by content,
 * type, owner and mode; timestamps do not count. The comparison follows no symlinks and opens no
 * devices, so either tree may be in use. `before` and `after` are borrowed O_PATH descriptors of
 * `path` in each tree, or -ENOENT where it is absent. Errors include -ECANCELED and
 * -ENAMETOOLONG. */
NODISCARD int tree_diff(const struct tree_diff *d, int before, int after, const char *path);

#endif /* NODE_WORKER_STORAGE_REWIND_TREE_DIFF_H */
