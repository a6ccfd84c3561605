/* runtime/host/mount_tree.h - Copies of mounts that are attached nowhere.
 *
 * Such a tree exists until its descriptor is closed, whatever happens to the original, and a crash
 * leaves nothing of it. Nothing propagates from or to it, and no device in it can be opened. */
#ifndef RUNTIME_HOST_MOUNT_TREE_H
#define RUNTIME_HOST_MOUNT_TREE_H

#include "base/attr.h"

enum mount_tree_flag {
    MOUNT_TREE_RECURSIVE = 1, /* with the mounts below it */
    MOUNT_TREE_READ_ONLY = 2,
};

/* These return an O_PATH descriptor. */
NODISCARD int mount_tree_copy(const char *path, unsigned flags);
NODISCARD int mount_tree_of_process(int pidfd); /* its whole mount namespace.  -ESRCH */

/* Mounts the tree on the file or directory `target_fd`. Borrows both. */
NODISCARD int mount_tree_attach(int tree_fd, int target_fd);

#endif /* RUNTIME_HOST_MOUNT_TREE_H */
