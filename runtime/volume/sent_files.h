/* runtime/volume/sent_files.h - Fills a volume with the project files that a deploy has sent.
 * Never overwrites what the application has written there. These functions block.
 *
 * The record of what was copied is kept in extended attributes of the volume's files. It
 * therefore follows the data when the volume is moved or rewound, and the application sees no
 * extra files. */
#ifndef RUNTIME_VOLUME_SENT_FILES_H
#define RUNTIME_VOLUME_SENT_FILES_H

#include <sys/types.h>

#include "base/attr.h"
#include "base/errmsg.h"

#define SENT_FILES_NONE "none" /* the version if there are no files */

struct sent_files {
    /* The source directory; -1 if there are no files, and the volume starts empty. */
    int from_dir;
    const char *from_name; /* the name of the file or folder in `from_dir` */
    /* The name that a single file gets in the volume. If it is "", `from_name` is a folder, whose
     * contents are copied to the volume's root. */
    const char *to_name;
    const char *version; /* changes whenever the sent files change */
    /* If true, files from earlier deploys are updated. If false, and `from_dir` has no rules, a folder
     * is copied only into a new, empty volume, and a single file only if the volume lacks it. */
    bool updates;
    /* The user and group that the container runs as. Copied files normally keep their owner. But
     * suppose that `from_name` belongs to user A, and `uid` may not write to it. Then the copies of
     * A's files are given to `uid` and `gid`, so that the application can change them. */
    uid_t uid;
    gid_t gid;
    /* The container image's directory at the volume's mount point, or -1. If there are no files to
     * copy, a new volume may take this directory's owner and mode. For the conditions, see
     * start_empty() in sent_files.c. */
    int hidden_dir;
    /* Called for each path that the deploy would have added, replaced or deleted, but that is left alone
     * to protect the application's data. */
    void (*on_kept)(void *ctx, const char *path, const char *reason);
    void (*on_deleted)(void *ctx, const char *path);
    /* Opens the `from_dir` of an earlier version. Returns a negative number if it is gone. */
    int (*open_version)(void *ctx, const char *version);
    /* If set, a new volume first gets the files of the directory that this opens, which is like
     * `from_dir`. It returns a negative number if that is gone, and the volume then stays new. */
    int (*open_whole)(void *ctx);
    void *ctx;
};

/* Copies the files described by `s` into the volume, or updates them there. The caller must
 * serialize calls for the same volume. If a crash interrupts a call, the next call completes the
 * work. */
NODISCARD int sent_files_apply(const struct sent_files *s, int volume_fd, struct errmsg *f);

#endif /* RUNTIME_VOLUME_SENT_FILES_H */
