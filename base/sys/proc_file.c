/* Reads a file under /proc/PID. */
#include "base/sys/proc_file.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "base/check.h"
#include "base/sys/file.h"
#include "base/sys/socket.h"

int proc_file_read(int64_t pid, const char *name, struct buf *out)
{
    return file_read(AT_FDCWD, path_of("/proc/%lld/%s", (long long)pid, name).text, out);
}

int proc_root_file_read(int64_t pid, const char *path, struct buf *out)
{
#ifdef __linux__
    const int root = open(path_of("/proc/%lld/root", (long long)pid).text, O_PATH | O_CLOEXEC);
    const int found = root < 0 ? -errno : file_open_in_root(root, path, O_PATH, 0);
    struct stat st;
    int rc = found < 0 ? found : fstat(found, &st) < 0 ? -errno : S_ISREG(st.st_mode) ? 0 : -EINVAL;

    if (rc == 0)
        rc = file_read(AT_FDCWD, path_of("/proc/self/fd/%d", found).text, out);
    fd_close(found);
    fd_close(root);
    return rc;
#else
    (void)pid, (void)path, (void)out;
    return -ENOENT;
#endif
}

/* A socket stays in the network namespace in which it was made. */
int proc_socket_open(int64_t pid, int family)
{
#ifdef __linux__
    const int own = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    const int theirs =
        own < 0 ? -1
                : open(path_of("/proc/%lld/ns/net", (long long)pid).text, O_RDONLY | O_CLOEXEC);
    int fd;

    if (theirs < 0 || setns(theirs, CLONE_NEWNET) < 0) {
        fd = -errno;
    } else {
        fd = socket_open(family, SOCK_STREAM);
        CHECK(setns(own, CLONE_NEWNET) == 0);
    }
    fd_close(own);
    fd_close(theirs);
    return fd;
#else
    (void)pid, (void)family;
    return -ENOSYS;
#endif
}
