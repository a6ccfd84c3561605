/* runtime/copy/walk.h - Visits every file of a tree that an untrusted process may change meanwhile.
 *
 * Each file is opened once, by its name in its parent's descriptor, and no symbolic link is followed.
 * Files that disappear are left out, as are the contents of /proc and /sys. Blocks. */
#ifndef RUNTIME_COPY_WALK_H
#define RUNTIME_COPY_WALK_H

#include <sys/stat.h>

#include "base/errmsg.h"

struct walk_entry {
    const char *path; /* "" for the top, then "/a", "/a/b" */
    int fd;           /* O_PATH; borrowed */
    struct stat st;
};

typedef int (*walk_visit)(void *arg, const struct walk_entry *entry);

/* Directories come before their contents. A negative result of `visit` stops the walk and is returned;
 * `f` then names the file.  ERR_TOO_LARGE: COPY_DEPTH_MAX, PATH_MAX */
NODISCARD int walk_tree(int top_fd, walk_visit visit, void *arg, struct errmsg *f);

/* Of proc, sysfs or cgroups: the daemon would read more in them than the container may. */
bool walk_is_kernel_file(int fd);

#endif /* RUNTIME_COPY_WALK_H */
