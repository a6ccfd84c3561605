/* runtime/host/tree.h - Measures, removes and copies whole trees of files, for threads that may
 * block. */
#ifndef RUNTIME_HOST_TREE_H
#define RUNTIME_HOST_TREE_H

#include <dirent.h>
#include <stdatomic.h>
#include <stdint.h>

#include "base/attr.h"

/* Bytes of its files; what cannot be read or is deeper than any path is left out, and so is the rest
 * once *cancel is set. */
uint64_t tree_size(const char *path, const atomic_bool *cancel);
/* False only if it was read to its end, and has nothing but directories, sockets, pipes and devices. */
bool tree_has_files(const char *path);

/* Removes a file or a whole tree; never follows a link nor leaves the file system that the path
 * is on, so a mount that was left behind is not emptied but reported as -EBUSY. Not there is
 * success. */
NODISCARD int tree_remove(const char *path);
NODISCARD int dir_clear(const char *path); /* what is in the directory, as tree_remove() would */
/* For what a crash left behind: a failure is only logged, and the next opening tries again. */
void tree_remove_leftover(const char *path);

/* Copies the contents of directory `from` into directory `to`, which gets its owner, mode and
 * times too: links, devices, xattrs, hard links within it; no other file systems. */
NODISCARD int tree_copy(int from_fd, int to_fd);

/* Copies `from_fd`, from its current offset to its end, into `to_fd`. The two files share disk
 * blocks if the file system supports that. */
NODISCARD int tree_copy_bytes(int from_fd, int to_fd);

/* As opendir(3) below `dir_fd`, but follows no link. */
DIR *tree_open_dir(int dir_fd, const char *name);

#endif /* RUNTIME_HOST_TREE_H */
