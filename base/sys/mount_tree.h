/* base/sys/mount_tree.h - Makes copies of mounts that are attached nowhere, and attaches them
 * where they are needed.
 *
 * Such a tree exists until its descriptor is closed, whatever happens to the original, and a crash
 * leaves nothing of it. Unless a flag says otherwise, nothing propagates from or to it, and no device
 * in it can be opened. */
#ifndef BASE_SYS_MOUNT_TREE_H
#define BASE_SYS_MOUNT_TREE_H

#include <sys/types.h>

#include "base/attr.h"

enum mount_tree_flag {
    MOUNT_TREE_RECURSIVE = 1, /* with the mounts below it */
    MOUNT_TREE_READ_ONLY = 2,
    MOUNT_TREE_SHARED = 4, /* as the original: with its propagation and its devices */
    MOUNT_TREE_SLAVE = 8,  /* the same, but nothing propagates from it */
};

/* These return an O_PATH descriptor. */
NODISCARD int mount_tree_copy(const char *path, unsigned flags);
NODISCARD int mount_tree_of_process(int pidfd); /* its whole mount namespace.  -ESRCH */
/* `path` in the mount namespace of the main thread of that process. */
NODISCARD int mount_tree_of_host(pid_t daemon, const char *path, unsigned flags);
/* The same, after mounting a tmpfs for shared memory there. */
NODISCARD int mount_tree_of_new_shm(pid_t daemon, const char *path, const char *options);

/* Mounts the tree on the file or directory `target_fd`. Borrows both. */
NODISCARD int mount_tree_attach(int tree_fd, int target_fd);

#endif /* BASE_SYS_MOUNT_TREE_H */
