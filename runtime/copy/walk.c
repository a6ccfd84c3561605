#include "runtime/copy/walk.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "runtime/limits.h"

struct walk {
    walk_visit visit;
    void *arg;
    struct errmsg *f;
    size_t depth;
    char path[PATH_MAX]; /* after an error: where it happened */
};

bool walk_is_kernel_file(int fd)
{
    struct statfs fs;

    return fstatfs(fd, &fs) == 0 &&
           (fs.f_type == PROC_SUPER_MAGIC || fs.f_type == SYSFS_MAGIC ||
            fs.f_type == CGROUP_SUPER_MAGIC || fs.f_type == CGROUP2_SUPER_MAGIC);
}

static int walk_child(void *arg, int dir_fd, const char *name);

static int walk_file(struct walk *w, int fd)
{
    struct walk_entry entry = { .path = w->path, .fd = fd };
    char self[32]; /* a struct path on each level would need a large stack */
    int rc = fstat(fd, &entry.st) < 0 ? -errno : w->visit(w->arg, &entry);

    if (rc < 0 || !S_ISDIR(entry.st.st_mode) || walk_is_kernel_file(fd))
        return rc;
    (void)snprintf(self, sizeof(self), "/proc/self/fd/%d", fd);
    w->depth++;
    rc = dir_each(self, walk_child, w);
    w->depth--;
    return rc == -ENOENT ? 0 : rc;
}

static int walk_child(void *arg, int dir_fd, const char *name)
{
    struct walk *w = arg;
    size_t len = strlen(w->path), room = sizeof(w->path) - len;
    int fd, rc;

    if (w->depth > COPY_DEPTH_MAX || (size_t)snprintf(w->path + len, room, "/%s", name) >= room)
        return errmsg_set(w->f, ERR_TOO_LARGE,
                          "%.200s: a path must have at most %d parts and %d bytes", w->path,
                          COPY_DEPTH_MAX, PATH_MAX - 1);
    fd = openat(dir_fd, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    rc = fd < 0 ? -errno : walk_file(w, fd);
    fd_close(fd);
    if (rc < 0 && rc != -ENOENT)
        return rc;
    w->path[len] = '\0';
    return 0;
}

int walk_tree(int top_fd, walk_visit visit, void *arg, struct errmsg *f)
{
    struct walk w = { .visit = visit, .arg = arg, .f = f };
    int rc;

    f->text[0] = '\0';
    rc = walk_file(&w, top_fd);
    return rc < 0 && f->text[0] == '\0' ? errmsg_system(f, rc, ".%.300s", w.path) : rc;
}
