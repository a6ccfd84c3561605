/* runtime/copy/tar.h - Packs trees of a container's files into tar archives, and unpacks archives
 * into a container. Blocks.
 *
 * libarchive reads and writes the format. Its functions for disks are not used: they take paths, which
 * a running container can redirect to the host with a symbolic link. */
#ifndef RUNTIME_COPY_TAR_H
#define RUNTIME_COPY_TAR_H

#include <string.h>

#include "base/errmsg.h"
#include "runtime/copy/channel.h"

/* Sends the file or tree `fd`, named `top`; NULL: only what is in it. Sockets are left out. */
NODISCARD int tar_send(int fd, const char *top, struct channel *to, struct errmsg *f);

struct tar_target {
    int root_fd;     /* all names are resolved as if this were "/" */
    const char *dir; /* where the entries go */
    const char *top; /* replaces the first part of each name; NULL: they stay */
    bool keep_kinds; /* no directory replaces a file, and no file a directory */
    bool has_owner;  /* that replaces those of the entries */
    bool is_plain;   /* no devices, set-id bits or capabilities: they would be rights on the host */
    bool
        flushes_mounts; /* what is written outside the root's own file system is on disk at the end */
    uid_t uid;
    gid_t gid;
};

/*   ERR_MALFORMED, ERR_INVALID (keep_kinds), -EROFS, -ENOSPC .. */
NODISCARD int tar_receive(const struct tar_target *target, struct channel *from, struct errmsg *f);

struct archive;
void tar_support_formats(struct archive *tar); /* those that tar_receive() reads */

/* The others belong to the host or steer its file systems. */
static inline bool tar_keeps_xattr(const char *name)
{
    return strncmp(name, "user.", 5) == 0 || strcmp(name, "security.capability") == 0;
}

#endif /* RUNTIME_COPY_TAR_H */
