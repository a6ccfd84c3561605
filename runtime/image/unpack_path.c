/* Names of entries, and the directories that they lie in. A directory is found by
 * openat2(RESOLVE_IN_ROOT), so the kernel does the confinement; that of the last entry stays
 * open, because the next one mostly lies in it too. Those that no entry described are made with
 * plain attributes and noted as implicit. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "runtime/image/unpack_impl.h"

void unpack_forget_parent(struct unpacker *p)
{
    fd_close(p->parent_fd);
    p->parent_fd = -1;
}

/* Opens the last directory on the way to `path` that exists, and cuts `path` after it. */
static int open_existing(int root, char *path)
{
    int fd;

    while ((fd = file_open_in_root(root, path[0] == '\0' ? "/" : path, O_PATH | O_DIRECTORY, 0)) ==
               -ENOENT &&
           path[0] != '\0') {
        char *slash = strrchr(path, '/');

        *(slash == NULL ? path : slash) = '\0';
    }
    return fd;
}

/* Makes the directory `part` in `dir`, which is closed, and returns it. */
static int make_child(int dir, const char *part)
{
    int fd = mkdirat(dir, part, 0755);

    if (fd == 0)
        fd = openat(dir, part, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    fd = fd < 0 ? -errno : fd;
    close(dir);
    return fd;
}

/* Makes what is missing on the way and remembers it as implicit. Each directory counts as an entry. */
static int make_parents(struct unpacker *p, const char *path)
{
    char done[PATH_MAX];
    int fd;

    (void)snprintf(done, sizeof(done), "%s", path);
    fd = open_existing(p->u->root_fd, done);
    while (fd >= 0 && path[strlen(done)] != '\0') {
        size_t from = strlen(done) + (done[0] != '\0'), len = strcspn(path + from, "/");
        int rc;

        memcpy(done, path, from + len);
        done[from + len] = '\0';
        fd = make_child(fd, done + from);
        rc = fd < 0 ? fd : unpack_count_entry(p);
        if (rc == 0)
            rc = omap_set(&p->u->implicit, slice_of(done, from + len + 1), p->u);
        if (rc < 0 && fd >= 0)
            close(fd);
        if (rc < 0)
            return rc;
    }
    fd_close(fd);
    return fd < 0 ? fd : 0;
}

int unpack_open_parent(struct unpacker *p, const char *path, int *out_fd, const char **out_base)
{
    const char *slash = strrchr(path, '/');
    size_t len = slash == NULL ? 0 : (size_t)(slash - path);
    int rc;

    *out_base = slash == NULL ? path : slash + 1;
    if (p->parent_fd < 0 || strlen(p->parent) != len || memcmp(p->parent, path, len) != 0) {
        unpack_forget_parent(p);
        memcpy(p->parent, path, len);
        p->parent[len] = '\0';
        p->parent_fd =
            file_open_in_root(p->u->root_fd, len == 0 ? "/" : p->parent, O_RDONLY | O_DIRECTORY, 0);
        if (p->parent_fd == -ENOENT) {
            rc = make_parents(p, p->parent);
            p->parent_fd =
                rc < 0 ? rc
                       : file_open_in_root(p->u->root_fd, p->parent, O_RDONLY | O_DIRECTORY, 0);
        }
        if (p->parent_fd < 0)
            return p->parent_fd;
    }
    *out_fd = p->parent_fd;
    return 0;
}
