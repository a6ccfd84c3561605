/* node/worker/volumes/tree_diff.h - Lists the files that differ between two states of one file system. Blocks. */
#ifndef NODE_WORKER_VOLUMES_TREE_DIFF_H
#define NODE_WORKER_VOLUMES_TREE_DIFF_H

#include <stdatomic.h>

#include "base/attr.h"

#define TREE_DIFF_DEPTH_MAX 200

enum tree_change { TREE_ADDED = 'A', TREE_CHANGED = 'C', TREE_DELETED = 'D' };

struct tree_diff {
    /* The path of a directory ends with a slash. An error ends the comparison. */
    int (*on_change)(void *ctx, enum tree_change change, const char *path);
    void *ctx;
    const atomic_bool *is_cancelled;
};

/* Compares content, type, owner and mode, but not times, in the order of the names. It follows no link, and opens no
 * device, so either tree may be in use. `before` and `after` are borrowed descriptors with O_PATH of what `path`
 * names, or -ENOENT.  -ECANCELED, -ENAMETOOLONG */
NODISCARD int tree_diff(const struct tree_diff *d, int before, int after, const char *path);

#endif /* NODE_WORKER_VOLUMES_TREE_DIFF_H */
