/* runtime/image/unpack_impl.h - Declares the state and the functions that are shared while a
 * layer's tar archive is unpacked. Private to unpack*.c. */
#ifndef RUNTIME_IMAGE_UNPACK_IMPL_H
#define RUNTIME_IMAGE_UNPACK_IMPL_H

#include <limits.h>
#include <time.h>

#include <archive.h>
#include <archive_entry.h>

#include "base/buf.h"
#include "runtime/image/layer_reader.h"
#include "runtime/image/unpack.h"

struct unpacker {
    struct unpack *u;
    struct layer_reader *r;
    struct archive *tar;
    struct errmsg *f;
    struct buf dir_times; /* of { struct timespec, path with NUL } */
    int parent_fd;        /* of the last entry, or -1 */
    char parent[PATH_MAX];
    bool has_ended; /* right after the contents of a file */
};

/* unpack.c: "`what`: libarchive's message". */
int unpack_archive_error(struct unpacker *p, struct archive *a, const char *what);

/* unpack.c: before each entry and each directory that no entry described.  ERR_TOO_LARGE */
NODISCARD int unpack_count_entry(struct unpacker *p);

/* unpack_path.c */

/* The directory that holds `path`, borrowed until the next call, and its last part. */
NODISCARD int unpack_open_parent(struct unpacker *p, const char *path, int *out_fd,
                                 const char **out_base);
void unpack_forget_parent(struct unpacker *p);

/* unpack_entry.c: makes what the entry says at `path`, which is normalized and not "". On an error
 * `f` may be empty. */
NODISCARD int unpack_make_entry(struct unpacker *p, struct archive_entry *entry, const char *path);

/* unpack_metadata.c: owner, mode, xattrs and time as the entry says. */
struct timespec unpack_mtime(struct archive_entry *entry);
NODISCARD int unpack_set_metadata(struct unpacker *p, struct archive_entry *entry, int fd);
NODISCARD int unpack_set_metadata_at(struct archive_entry *entry, int dir, const char *base);
NODISCARD int unpack_set_dir_times(struct unpacker *p); /* last: entries change their directory's */

#endif /* RUNTIME_IMAGE_UNPACK_IMPL_H */
