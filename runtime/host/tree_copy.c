/* tree_copy(): what `cp -a` of a directory's contents does; other file systems are not entered.
 * Contents go by copy_file_range, which shares blocks where the file system can.
 *
 * Trees may be deeper than any path, so there is no recursion. The first OPEN_LEVELS levels keep their
 * directories open, which is all that normal trees need. Deeper ones are closed while their
 * subdirectories are copied, opened again as "..", and read on from the position where they were. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/sys/file.h"
#include "runtime/host/tree.h"
#include "runtime/limits.h"

#define OPEN_LEVELS    48
#define TREE_DEPTH_MAX (1024 * 1024) /* 40 bytes of memory each */

/* A directory on the way down. */
struct level {
    DIR *from; /* NULL: closed; then the three below count */
    int to_fd;
    long position;
    ino_t from_inode, to_inode;
};

struct copy {
    dev_t device;
    int root_fd;         /* of the copy */
    char links_name[32]; /* in root_fd: a directory with hard links, named by their inodes */
    int links_fd;        /* -1 = none */
    struct buf levels;   /* of struct level: the parents of the current one */
    DIR *from;           /* the current one, and its copy */
    int to_fd;
};

static int copy_xattrs(int from_fd, int to_fd)
{
    char *names, *value;
    ssize_t len;

    if (flistxattr(from_fd, NULL, 0) == 0) /* most files have none */
        return 0;
    names = malloc(2 * XATTR_BYTES_MAX);
    if (names == NULL)
        return -ENOMEM;
    value = names + XATTR_BYTES_MAX;
    len = flistxattr(from_fd, names, XATTR_BYTES_MAX);
    for (ssize_t i = 0; i < len; i += (ssize_t)strlen(names + i) + 1) {
        ssize_t got = fgetxattr(from_fd, names + i, value, XATTR_BYTES_MAX);

        if (strncmp(names + i, "trusted.overlay.", 16) == 0)
            continue; /* overlayfs's own */
        if (got < 0 || fsetxattr(to_fd, names + i, value, (size_t)got, 0) < 0) {
            if (errno != ENOTSUP && errno != ENODATA) {
                len = -1;
                break;
            }
        }
    }
    free(names);
    return len < 0 && errno != ENOTSUP ? -errno : 0;
}

int tree_copy_bytes(int from_fd, int to_fd)
{
    for (;;) {
        ssize_t n = copy_file_range(from_fd, NULL, to_fd, NULL, 1 << 30, 0);

        if (n == 0)
            return 0;
        if (n < 0 && (errno == EXDEV || errno == EINVAL || errno == EOPNOTSUPP))
            break;
        if (n < 0 && errno != EINTR)
            return -errno;
    }
    for (;;) { /* file systems without copy_file_range */
        uint8_t chunk[65536];
        ssize_t n = read(from_fd, chunk, sizeof(chunk));
        int rc;

        if (n == 0)
            return 0;
        if (n < 0)
            return -errno;
        rc = file_write_all(to_fd, slice_of(chunk, (size_t)n));
        if (rc < 0)
            return rc;
    }
}

/* Owner before mode: changing the owner clears set-id bits. */
static int set_metadata(int fd, const struct stat *st)
{
    const struct timespec times[2] = { st->st_atim, st->st_mtim };

    if (fchown(fd, st->st_uid, st->st_gid) < 0 || fchmod(fd, st->st_mode & 07777) < 0 ||
        futimens(fd, times) < 0)
        return -errno;
    return 0;
}

static int copy_file(int from_dir, int to_dir, const char *name, const struct stat *st)
{
    int from_fd = openat(from_dir, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    int to_fd = -1;
    int rc;

    if (from_fd < 0)
        return -errno;
    to_fd = openat(to_dir, name, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
    rc = to_fd < 0 ? -errno : tree_copy_bytes(from_fd, to_fd);
    if (rc == 0)
        rc = copy_xattrs(from_fd, to_fd);
    if (rc == 0)
        rc = set_metadata(to_fd, st);
    close(from_fd);
    fd_close(to_fd);
    return rc;
}

static int copy_special(int from_dir, int to_dir, const char *name, const struct stat *st)
{
    const struct timespec times[2] = { st->st_atim, st->st_mtim };
    char target[PATH_TEXT_MAX];

    if (S_ISLNK(st->st_mode)) {
        ssize_t len = readlinkat(from_dir, name, target, sizeof(target) - 1);

        if (len < 0)
            return -errno;
        target[len] = '\0';
        if (symlinkat(target, to_dir, name) < 0)
            return -errno;
    } else if (mknodat(to_dir, name, st->st_mode, st->st_rdev) < 0 ||
               fchmodat(to_dir, name, st->st_mode & 07777, 0) < 0) {
        return -errno;
    }
    if (fchownat(to_dir, name, st->st_uid, st->st_gid, AT_SYMLINK_NOFOLLOW) < 0 ||
        utimensat(to_dir, name, times, AT_SYMLINK_NOFOLLOW) < 0)
        return -errno;
    return 0;
}

/* --- Hard links: found again through a second name of each, in a directory that is removed at the
 * end. So memory does not grow with their number, and no path is needed to link them. */

static int make_links_dir(struct copy *c)
{
    for (unsigned i = 0;; i++) {
        (void)snprintf(c->links_name, sizeof(c->links_name), ".copying.%u", i);
        if (mkdirat(c->root_fd, c->links_name, 0700) == 0)
            break;
        if (errno != EEXIST)
            return -errno;
    }
    c->links_fd = openat(c->root_fd, c->links_name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return c->links_fd < 0 ? -errno : 0;
}

static int remove_links(struct copy *c)
{
    struct path dir = path_of("/proc/self/fd/%d/%s", c->root_fd, c->links_name);

    if (c->links_fd < 0)
        return 0;
    close(c->links_fd);
    return tree_remove(dir.text);
}

static int copy_leaf(struct copy *c, const char *name, const struct stat *st)
{
    int from_dir = dirfd(c->from);
    char inode[32];
    int rc;

    if (st->st_nlink > 1) {
        (void)snprintf(inode, sizeof(inode), "%llu", (unsigned long long)st->st_ino);
        if (c->links_fd >= 0 && linkat(c->links_fd, inode, c->to_fd, name, 0) == 0)
            return 0;
        if (c->links_fd >= 0 && errno != ENOENT)
            return -errno;
    }
    rc = S_ISREG(st->st_mode) ? copy_file(from_dir, c->to_fd, name, st)
                              : copy_special(from_dir, c->to_fd, name, st);
    if (rc == 0 && st->st_nlink > 1) {
        rc = c->links_fd < 0 ? make_links_dir(c) : 0;
        if (rc == 0 && linkat(c->to_fd, name, c->links_fd, inode, 0) < 0)
            rc = -errno;
    }
    return rc;
}

/* --- Directories */

DIR *tree_open_dir(int dir_fd, const char *name)
{
    int fd = openat(dir_fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    DIR *dir = fd < 0 ? NULL : fdopendir(fd); /* takes fd */

    if (dir == NULL && fd >= 0)
        close(fd);
    return dir;
}

/* Remembers the current directories and goes to those of the name, making the copy. */
static int descend(struct copy *c, const char *name)
{
    struct level up = { .from = c->from, .to_fd = c->to_fd };
    size_t depth = c->levels.len / sizeof(up);
    DIR *from = tree_open_dir(dirfd(c->from), name);
    struct stat here;
    int to_fd = -1, rc = from == NULL ? -errno : 0;

    if (rc == 0 && mkdirat(c->to_fd, name, 0700) < 0 && errno != EEXIST)
        rc = -errno;
    if (rc == 0) {
        to_fd = openat(c->to_fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        rc = to_fd < 0 ? -errno : 0;
    }
    if (rc == 0 && depth >= OPEN_LEVELS) {
        up.position = telldir(c->from);
        rc = fstat(dirfd(c->from), &here) < 0 ? -errno : 0;
        up.from_inode = here.st_ino;
        if (rc == 0 && fstat(c->to_fd, &here) < 0)
            rc = -errno;
        up.to_inode = here.st_ino;
        up.from = NULL;
    }
    if (rc == 0)
        rc = buf_append(&c->levels, &up, sizeof(up));
    if (rc < 0) {
        if (from != NULL)
            closedir(from);
        fd_close(to_fd);
        return rc;
    }
    if (up.from == NULL) {
        closedir(c->from);
        close(c->to_fd);
    }
    c->from = from;
    c->to_fd = to_fd;
    return 0;
}

/* Opens the parent again. It must be the directory that was left: the tree may have been changed. */
static int reopen_parent(const struct copy *c, struct level *up)
{
    struct stat from, to;

    up->from = tree_open_dir(dirfd(c->from), "..");
    if (up->from == NULL)
        return -errno;
    up->to_fd = openat(c->to_fd, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (up->to_fd < 0 || fstat(dirfd(up->from), &from) < 0 || fstat(up->to_fd, &to) < 0)
        return -errno;
    if (from.st_ino != up->from_inode || to.st_ino != up->to_inode)
        return -ESTALE;
    seekdir(up->from, up->position);
    return 0;
}

static int ascend(struct copy *c)
{
    struct level up;
    int rc = 0;

    c->levels.len -= sizeof(up);
    memcpy(&up, c->levels.ptr + c->levels.len, sizeof(up));
    if (up.from == NULL) {
        up.to_fd = -1;
        rc = reopen_parent(c, &up);
    }
    closedir(c->from);
    close(c->to_fd);
    c->from = up.from;
    c->to_fd = up.to_fd;
    return rc;
}

/* After its contents, which change its times. */
static int finish_dir(const struct copy *c)
{
    struct stat st;
    int rc = copy_xattrs(dirfd(c->from), c->to_fd);

    if (rc < 0)
        return rc;
    return fstat(dirfd(c->from), &st) < 0 ? -errno : set_metadata(c->to_fd, &st);
}

static int copy_entry(struct copy *c, const char *name)
{
    struct stat st;

    if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0)
        return 0;
    if (fstatat(dirfd(c->from), name, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return -errno;
    if (!S_ISDIR(st.st_mode))
        return copy_leaf(c, name, &st);
    return st.st_dev == c->device ? descend(c, name) : 0;
}

/* Everything below the two directories that are open, but not their own metadata. */
static int copy_below(struct copy *c)
{
    int rc = 0;

    while (rc == 0) {
        struct dirent *entry;

        errno = 0;
        entry = readdir(c->from);
        if (entry != NULL) {
            rc = copy_entry(c, entry->d_name);
            continue;
        }
        if (errno != 0 || c->levels.len == 0)
            return -errno;
        rc = finish_dir(c);
        if (rc == 0)
            rc = ascend(c);
    }
    return rc;
}

static void close_all(struct copy *c)
{
    struct level up;

    if (c->from != NULL)
        closedir(c->from);
    fd_close(c->to_fd);
    for (size_t at = 0; at < c->levels.len; at += sizeof(up)) {
        memcpy(&up, c->levels.ptr + at, sizeof(up));
        if (up.from == NULL)
            continue;
        closedir(up.from);
        close(up.to_fd);
    }
    buf_deinit(&c->levels);
}

int tree_copy(int from_fd, int to_fd)
{
    struct copy c = { .root_fd = to_fd, .links_fd = -1, .to_fd = -1 };
    struct stat st;
    int rc, removed;

    if (fstat(from_fd, &st) < 0)
        return -errno;
    c.device = st.st_dev;
    buf_init(&c.levels, TREE_DEPTH_MAX * sizeof(struct level));
    c.from = tree_open_dir(from_fd, ".");
    c.to_fd = openat(to_fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    rc = c.from == NULL || c.to_fd < 0 ? -errno : copy_below(&c);
    removed = remove_links(&c);
    if (rc == 0)
        rc = removed;
    if (rc == 0)
        rc = finish_dir(&c);
    close_all(&c);
    return rc;
}
