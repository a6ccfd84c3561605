/* base/sys/file.h - Reads and writes files and directories on this host, for threads that may
 * block. */
#ifndef BASE_SYS_FILE_H
#define BASE_SYS_FILE_H

#include <stdint.h>
#include <stdio.h>
#include <sys/types.h>

#include "base/attr.h"
#include "base/buf.h"
#include "base/slice.h"

/* A path built from parts; CHECKs that it fits, so bound what goes in. */
#define PATH_TEXT_MAX 4352 /* the longest user's path plus our own prefix */
struct path {
    char text[PATH_TEXT_MAX];
};
struct path path_of(const char *format, ...) PRINTF_LIKE(1, 2);

/* Appends the whole file to `out`, whose limit bounds it. `dir_fd` may be AT_FDCWD.
 *   -ENOENT .., ERR_TOO_LARGE */
NODISCARD int file_read(int dir_fd, const char *path, struct buf *out);
NODISCARD int file_read_fd(int fd, struct buf *out); /* from its position to the end */
/* The beginning of a small file as a string, from one read: /proc, /sys. "" after an error. */
NODISCARD int file_read_text(const char *path, char *out, size_t cap);
/* A file that holds one decimal number, such as a pid file.
 *   -ENOENT .., ERR_MALFORMED (also when it is still empty) */
NODISCARD int file_read_number(const char *path, uint64_t *out);

/* Closes a descriptor whose failure to close loses nothing. A negative one is not open. */
void fd_close(int fd);

enum file_durability { FILE_CACHED, FILE_SYNCED }; /* synced: the file and its directory entry */

/* Replaces the file as a whole or not at all: a crash leaves the old one or the new one. */
NODISCARD int file_replace(const char *path, struct slice bytes, mode_t mode,
                           enum file_durability durability);
NODISCARD int file_replace_in(const char *dir, const char *name, struct slice bytes, mode_t mode,
                              enum file_durability durability);
/* Moves what exists, and syncs nothing. A failure also leaves errno set. */
NODISCARD int file_rename(const char *from, const char *to);
/* Writes in place; for files that are not read before they are complete. */
NODISCARD int file_write(const char *path, struct slice bytes, mode_t mode);
NODISCARD int file_write_all(int fd, struct slice bytes);

NODISCARD int dir_make(const char *path, mode_t mode); /* with parents; existing is success */
NODISCARD int dir_sync(const char *path);
NODISCARD int file_system_sync(const char *dir); /* only on Linux */

/* Calls `each` per entry, without . and ..; a negative result ends it and is returned. */
NODISCARD int dir_each(const char *path, int (*each)(void *arg, int dir_fd, const char *name),
                       void *arg);

bool dir_is_mount_point(const char *path);
NODISCARD int dir_check_empty(const char *path); /* -ENOTEMPTY, -ENOENT */

/* Opens below `root_fd` as if that were "/": no link leads out of it. */
NODISCARD int file_open_in_root(int root_fd, const char *path, int flags, mode_t mode);

/* Makes `path` and its parents as directories below `root_fd`, in the same confinement. */
NODISCARD int dir_make_in_root(int root_fd, const char *path, mode_t mode);

#endif /* BASE_SYS_FILE_H */
