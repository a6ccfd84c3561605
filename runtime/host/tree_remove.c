/* Removing trees of any depth with a fixed number of descriptors and without recursion. A process in
 * a container can make a tree that is deeper than any path (mkdir d; cd d; and again).
 *
 * The first LEVELS levels are walked with one open directory each, which is all that normal trees
 * need. What lies deeper is moved up, into a directory at the top of the tree, and removed from there
 * in turn:
 *
 *     top/a/../deepest/rest    ->  top/.removing.0/1
 *
 * If that is interrupted, the moved directories are still within the tree. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "base/sys/file.h"
#include "runtime/host/tree.h"

#define LEVELS 48

struct removal {
    dev_t device;
    int top_fd;
    char moved_name[32]; /* in top_fd: the directory that holds the moved ones; "" = none */
    int moved_fd;        /* -1 = none */
    uint64_t moved;      /* directories moved; their names are 0, 1, .. */
};

/* A directory of its own, whatever names the tree has. */
static int make_moved_dir(struct removal *r)
{
    for (unsigned i = 0;; i++) {
        (void)snprintf(r->moved_name, sizeof(r->moved_name), ".removing.%u", i);
        if (mkdirat(r->top_fd, r->moved_name, 0700) == 0)
            break;
        if (errno != EEXIST) {
            r->moved_name[0] = '\0';
            return -errno;
        }
    }
    r->moved_fd = openat(r->top_fd, r->moved_name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return r->moved_fd < 0 ? -errno : 0;
}

static int move_up(struct removal *r, int dir_fd, const char *name)
{
    char number[32];
    int rc = r->moved_fd < 0 ? make_moved_dir(r) : 0;

    if (rc < 0)
        return rc;
    (void)snprintf(number, sizeof(number), "%llu", (unsigned long long)r->moved);
    if (renameat(dir_fd, name, r->moved_fd, number) < 0)
        return -errno;
    r->moved++;
    return 0;
}

/* Removes a file or an empty directory.  -ENOTEMPTY: a directory that has entries */
static int remove_one(int dir_fd, const char *name)
{
    if (unlinkat(dir_fd, name, 0) == 0 || errno == ENOENT)
        return 0;
    if (errno != EISDIR)
        return -errno;
    if (unlinkat(dir_fd, name, AT_REMOVEDIR) == 0 || errno == ENOENT)
        return 0;
    return errno == EEXIST ? -ENOTEMPTY : -errno;
}

/* Opens the directory to be emptied; a mount is not entered. */
static int descend(const struct removal *r, int dir_fd, const char *name, DIR **out)
{
    struct stat st;
    DIR *dir = tree_open_dir(dir_fd, name);

    if (dir == NULL)
        return -errno;
    if (fstat(dirfd(dir), &st) < 0 || st.st_dev != r->device) {
        closedir(dir);
        return -EBUSY;
    }
    *out = dir;
    return 0;
}

/* The moved directories are removed last. Deeper down the tree may have the same name. */
static bool is_skipped(const struct removal *r, const char *name, bool at_top)
{
    return strcmp(name, ".") == 0 || strcmp(name, "..") == 0 ||
           (at_top && strcmp(name, r->moved_name) == 0);
}

/* Empties the directory `name` of `dir_fd`; "." is the top of the tree. */
static int empty_dir(struct removal *r, int dir_fd, const char *name)
{
    DIR *open[LEVELS];
    struct dirent *at[LEVELS]; /* the entry that each level is at; valid until its next readdir */
    bool is_top = strcmp(name, ".") == 0;
    size_t depth = 0;
    int rc = descend(r, dir_fd, name, &open[0]);

    if (rc < 0)
        return rc;
    for (;;) {
        DIR *dir = open[depth];

        errno = 0;
        at[depth] = readdir(dir);
        if (at[depth] == NULL) {
            rc = -errno;
            if (rc < 0 || depth == 0)
                break;
            closedir(dir);
            depth--;
            rc = remove_one(dirfd(open[depth]), at[depth]->d_name);
        } else if (!is_skipped(r, at[depth]->d_name, is_top && depth == 0)) {
            rc = remove_one(dirfd(dir), at[depth]->d_name);
            if (rc == -ENOTEMPTY && depth + 1 == LEVELS) {
                rc = move_up(r, dirfd(dir), at[depth]->d_name);
            } else if (rc == -ENOTEMPTY) {
                rc = descend(r, dirfd(dir), at[depth]->d_name, &open[depth + 1]);
                depth += rc == 0;
            }
        }
        if (rc < 0)
            break;
    }
    for (size_t i = 0; i <= depth; i++)
        closedir(open[i]);
    return rc;
}

/* Empties the moved directories, which may add more, then removes the one that holds them. */
static int remove_moved(struct removal *r)
{
    char number[32];
    int rc = 0;

    for (uint64_t i = 0; rc == 0 && i < r->moved; i++) {
        (void)snprintf(number, sizeof(number), "%llu", (unsigned long long)i);
        rc = empty_dir(r, r->moved_fd, number);
        if (rc == 0)
            rc = remove_one(r->moved_fd, number);
    }
    fd_close(r->moved_fd);
    if (rc == 0 && r->moved_name[0] != '\0')
        rc = remove_one(r->top_fd, r->moved_name);
    return rc;
}

static int clear_fd(int fd)
{
    struct removal r = { .top_fd = fd, .moved_fd = -1 };
    struct stat st;
    int rc;

    if (fstat(fd, &st) < 0)
        return -errno;
    r.device = st.st_dev;
    rc = empty_dir(&r, fd, ".");
    if (rc == 0)
        return remove_moved(&r);
    fd_close(r.moved_fd);
    return rc;
}

int dir_clear(const char *path)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc;

    if (fd < 0)
        return -errno;
    rc = clear_fd(fd);
    close(fd);
    return rc;
}

/* Mounts are not entered: the kernel refuses to remove a mount point (-EBUSY) before it looks whether
 * the directory is empty. The device is compared for those in other mount namespaces. */
static int remove_dir(int parent_fd, const char *name)
{
    struct stat parent, st;
    int fd = openat(parent_fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    int rc;

    if (fd < 0)
        return -errno;
    rc = fstat(parent_fd, &parent) < 0 || fstat(fd, &st) < 0 ? -errno : 0;
    if (rc == 0)
        rc = st.st_dev != parent.st_dev ? -EBUSY : clear_fd(fd);
    close(fd);
    return rc < 0 ? rc : remove_one(parent_fd, name);
}

void tree_remove_leftover(const char *path)
{
    int rc = tree_remove(path);

    if (rc < 0)
        log_warn("runtime", "cannot remove %s, left by an earlier run: %s", path, err_text(rc));
}

int tree_remove(const char *path)
{
    struct path parent = path_of("%s", path);
    char *slash = strrchr(parent.text, '/');
    int fd, rc;

    CHECK(slash != NULL);
    *slash = '\0';
    fd = open(slash == parent.text ? "/" : parent.text, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return errno == ENOENT ? 0 : -errno;
    rc = remove_one(fd, slash + 1);
    if (rc == -ENOTEMPTY)
        rc = remove_dir(fd, slash + 1);
    close(fd);
    return rc;
}
