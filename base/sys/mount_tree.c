/* By system call numbers: glibc has these functions only since 2.36. */
#include "base/sys/mount_tree.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/mount.h>
#include <sched.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <uv.h>

#include "base/check.h"

#ifndef MOUNT_ATTR_SIZE_VER0 /* headers before Linux 5.12 */
struct mount_attr {
    uint64_t attr_set, attr_clr, propagation, userns_fd;
};
#endif
#ifndef SYS_mount_setattr
#define SYS_mount_setattr 442
#endif

int mount_tree_copy(const char *path, unsigned flags)
{
    struct mount_attr attr = { .attr_set = MOUNT_ATTR_NODEV, .propagation = MS_PRIVATE };
    int recursive = (flags & MOUNT_TREE_RECURSIVE) != 0 ? AT_RECURSIVE : 0;
    int fd = (int)syscall(SYS_open_tree, AT_FDCWD, path,
                          OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | recursive);
    int rc;

    if (fd < 0)
        return -errno;
    if ((flags & (MOUNT_TREE_SHARED | MOUNT_TREE_SLAVE)) != 0)
        attr = (struct mount_attr){ .propagation = (flags & MOUNT_TREE_SLAVE) != 0 ? MS_SLAVE : 0 };
    if ((flags & MOUNT_TREE_READ_ONLY) != 0)
        attr.attr_set |= MOUNT_ATTR_RDONLY;
    if (syscall(SYS_mount_setattr, fd, "", AT_EMPTY_PATH | AT_RECURSIVE, &attr, sizeof(attr)) == 0)
        return fd;
    rc = -errno;
    close(fd);
    return rc;
}

struct visit {
    int namespace_fd; /* or a pidfd */
    const char *path;
    const char *shm_options; /* not NULL: shared memory is first mounted there */
    unsigned flags;
    int result;
};

static long mount_shm(const struct visit *v)
{
    return v->shm_options == NULL
               ? 0
               : syscall(SYS_mount, "shm", v->path, "tmpfs",
                         (unsigned long)(MS_NOSUID | MS_NODEV | MS_NOEXEC), v->shm_options);
}

/* This thread's "/" becomes the container's, so it must do nothing that could load a library. */
static void visit_main(void *arg)
{
    struct visit *v = arg;

    if (unshare(CLONE_FS) < 0 || setns(v->namespace_fd, CLONE_NEWNS) < 0 || mount_shm(v) < 0)
        v->result = -errno;
    else
        v->result = mount_tree_copy(v->path, v->flags);
}

/* The kernel copies only mounts of the caller's own namespace. */
static int copy_in(struct visit v)
{
    uv_thread_t thread;
    int rc = uv_thread_create(&thread, visit_main, &v);

    if (rc < 0)
        return rc;
    CHECK(uv_thread_join(&thread) == 0);
    return v.result;
}

int mount_tree_of_process(int pidfd)
{
    return copy_in(
        (struct visit){ .namespace_fd = pidfd, .path = "/", .flags = MOUNT_TREE_RECURSIVE });
}

static int copy_on_host(pid_t daemon, struct visit v)
{
    char name[64];
    int fd, rc;

    (void)snprintf(name, sizeof(name), "/proc/%d/ns/mnt", (int)daemon);
    fd = open(name, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    v.namespace_fd = fd;
    rc = copy_in(v);
    close(fd);
    return rc;
}

int mount_tree_of_host(pid_t daemon, const char *path, unsigned flags)
{
    return copy_on_host(daemon, (struct visit){ .path = path, .flags = flags });
}

int mount_tree_of_new_shm(pid_t daemon, const char *path, const char *options)
{
    return copy_on_host(daemon, (struct visit){ .path = path, .shm_options = options });
}

int mount_tree_attach(int tree_fd, int target_fd)
{
    long rc = syscall(SYS_move_mount, tree_fd, "", target_fd, "",
                      MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH);

    return rc < 0 ? -errno : 0;
}
