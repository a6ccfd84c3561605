/* node/worker/host/api_socket.c - Makes the API's socket reachable at Docker's path and inside containers.
 *
 * A mount is made in another mount namespace in three steps: open_tree(2) copies it here, a child
 * joins the namespace, and move_mount(2) attaches the copy there. The child is needed because a
 * thread that shares its root directory with others cannot change its mount namespace. It makes
 * system calls only. */
#include "node/worker/host/api_socket.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#ifndef OPEN_TREE_CLONE /* glibc before 2.36 */
#include <linux/mount.h>
#endif

#include "base/err.h"
#include "base/sys/file.h"
#include "base/sys/socket.h"

/* --- The link */

/* Whether nothing is lost when `path` is replaced. */
static int check_free(const char *path, const char *socket)
{
    char target[PATH_MAX];
    struct stat st;
    ssize_t len;

    if (lstat(path, &st) < 0)
        return errno == ENOENT ? 0 : -errno;
    if (S_ISLNK(st.st_mode)) {
        len = readlink(path, target, sizeof(target) - 1);
        target[len < 0 ? 0 : len] = '\0';
        return strcmp(target, socket) == 0 || access(path, F_OK) < 0 ? 0 : ERR_IN_USE;
    }
    return S_ISSOCK(st.st_mode) && socket_probe(path) == 0 ? 0 : ERR_IN_USE;
}

int api_socket_link(const char *path, const char *socket)
{
    char next[PATH_MAX];
    int rc = strcmp(path, socket) == 0 ? ERR_IN_USE : check_free(path, socket);

    if (rc < 0)
        return rc;
    if (snprintf(next, sizeof(next), "%s.new", path) >= (int)sizeof(next))
        return -ENAMETOOLONG;
    (void)unlink(next); /* left by a crash, if at all */
    if (symlink(socket, next) < 0)
        return err_errno();
    if (file_rename(next, path) < 0) {
        rc = err_errno();
        (void)unlink(next);
    }
    return rc;
}

bool api_socket_is_at(const char *path, const char *socket)
{
    struct stat a, b;

    return stat(path, &a) == 0 && stat(socket, &b) == 0 && a.st_dev == b.st_dev &&
           a.st_ino == b.st_ino;
}

/* --- The mount */

/* The container decides where `target` leads, and could make it a link to one of the mounts that
 * confine it. So only a socket is unmounted, and by its descriptor. */
static int detach_socket(int descriptors, const char *target)
{
    int fd = open(target, O_PATH | O_CLOEXEC);
    int known = fd < 0 ? fd : dup2(fd, STDIN_FILENO); /* has the name "0" in `descriptors` */
    struct stat st;

    if (fd > STDIN_FILENO)
        (void)close(fd);
    if (known < 0 || fstat(known, &st) < 0)
        return errno;
    if (!S_ISSOCK(st.st_mode))
        return ENOTSOCK;
    if (fchdir(descriptors) < 0 || umount2("0", MNT_DETACH) < 0)
        return errno;
    return chdir("/") < 0 ? errno : 0;
}

static int attach(int namespace, int tree, const char *target, bool read_only)
{
    int descriptors = open("/proc/self/fd", O_PATH | O_DIRECTORY | O_CLOEXEC), err;

    if (descriptors < 0 || setns(namespace, CLONE_NEWNS) < 0)
        return errno;
    err = detach_socket(descriptors, target);
    if (err != 0)
        return err;
    if (syscall(SYS_move_mount, tree, "", AT_FDCWD, target, MOVE_MOUNT_F_EMPTY_PATH) < 0 ||
        (read_only && mount(NULL, target, NULL, MS_REMOUNT | MS_BIND | MS_RDONLY, NULL) < 0))
        return errno;
    return 0;
}

static int attach_in_child(int namespace, int tree, const char *target, bool read_only)
{
    pid_t child = fork();
    int status;

    if (child < 0)
        return err_errno();
    if (child == 0)
        _exit(attach(namespace, tree, target, read_only));
    while (waitpid(child, &status, 0) < 0)
        if (errno != EINTR)
            return err_errno();
    return WIFEXITED(status) ? -WEXITSTATUS(status) : -EINTR;
}

int api_socket_remount(const char *socket, pid_t pid, const char *target, bool read_only)
{
    char path[64];
    int namespace, tree, rc;

    (void)snprintf(path, sizeof(path), "/proc/%d/ns/mnt", (int)pid);
    namespace = open(path, O_RDONLY | O_CLOEXEC);
    if (namespace < 0)
        return err_errno();
    tree = (int)syscall(SYS_open_tree, AT_FDCWD, socket, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    rc = tree < 0 ? err_errno() : attach_in_child(namespace, tree, target, read_only);
    fd_close(tree);
    (void)close(namespace);
    return rc;
}
