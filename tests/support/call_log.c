/* Stands in for the functions of the C library that change or flush files, and logs each call that succeeds:
 * see call_log.h. Unit tests link it, and scripts load it into real programs with LD_PRELOAD. */
#include "tests/support/call_log.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/aio_abi.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/xattr.h>
#include <unistd.h>

#define REAL(name) (__extension__(typeof(name) *) dlsym(RTLD_NEXT, #name))

enum { FIRST_FD = 900 }; /* programs put their own descriptors at fixed low numbers */

/* Both stay open, because the process of a mirror gives up its root directory. */
static atomic_int log_fd = -1, proc_fd = -1, next_error;
static atomic_bool refuses_aio;

struct name {
    char text[PATH_MAX];
};

static int open_high(const char *path, int flags)
{
    const int fd = open(path, flags | O_CLOEXEC, 0600);
    const int high = fcntl(fd, F_DUPFD_CLOEXEC, FIRST_FD);

    if (fd >= 0)
        (void)close(fd);
    return high;
}

void call_log_open(const char *path)
{
    proc_fd = open_high("/proc", O_PATH);
    log_fd = open_high(path, O_WRONLY | O_CREAT | O_APPEND);
}

__attribute__((constructor)) static void open_named_log(void)
{
    const char *path = getenv("SHOAL_CALL_LOG");

    if (path != NULL)
        call_log_open(path);
}

void call_log_fail_next_write(int error)
{
    next_error = error;
}

void call_log_refuse_aio(bool refuses)
{
    refuses_aio = refuses;
}

/* The absolute name of `path` in that directory, or with NULL of the descriptor itself. */
static struct name name_of(int fd, const char *path)
{
    struct name name = { "" };
    char link[64] = "thread-self/cwd";
    const bool is_absolute = path != NULL && path[0] == '/';
    size_t len;

    if (fd != AT_FDCWD)
        (void)snprintf(link, sizeof(link), "thread-self/fd/%d", fd);
    if (!is_absolute && readlinkat(proc_fd, link, name.text, sizeof(name.text) - 1) < 0)
        return name;
    len = strlen(name.text);
    if (path != NULL)
        (void)snprintf(name.text + len, sizeof(name.text) - len, "%s%s", is_absolute ? "" : "/",
                       path);
    return name;
}

static void add_line(const char *verb, const char *name, const char *other)
{
    char line[2 * PATH_MAX + 32];
    const int len =
        snprintf(line, sizeof(line), "%s %s%s%s\n", verb, name, other[0] == '\0' ? "" : " ", other);

    (void)syscall(SYS_write, (int)log_fd, line, (size_t)len);
}

static int logged(int rc, const char *verb, int fd, const char *path)
{
    if (rc == 0 && log_fd >= 0)
        add_line(verb, name_of(fd, path).text, "");
    return rc;
}

static int logged_attribute(int rc, int fd, const char *path, const char *attribute)
{
    if (rc == 0 && log_fd >= 0)
        add_line("attribute", name_of(fd, path).text, attribute);
    return rc;
}

static bool is_file(int fd)
{
    struct stat st;

    return log_fd >= 0 && fstat(fd, &st) == 0 && S_ISREG(st.st_mode);
}

static ssize_t logged_write(ssize_t done, int fd, bool is_flushed)
{
    if (done > 0 && is_file(fd)) {
        (void)logged(0, "write", fd, NULL);
        if (is_flushed || (fcntl(fd, F_GETFL) & O_DSYNC) != 0)
            (void)logged(0, "flush", fd, NULL);
    }
    return done;
}

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): glibc's names are reserved */

ssize_t write(int fd, const void *bytes, size_t len)
{
    if (next_error != 0 && is_file(fd)) {
        errno = atomic_exchange(&next_error, 0);
        return -1;
    }
    return logged_write(REAL(write)(fd, bytes, len), fd, false);
}

ssize_t pwrite(int fd, const void *bytes, size_t len, off_t at)
{
    return logged_write(REAL(pwrite)(fd, bytes, len, at), fd, false);
}

ssize_t pwritev2(int fd, const struct iovec *parts, int count, off_t at, int flags)
{
    return logged_write(REAL(pwritev2)(fd, parts, count, at, flags), fd, (flags & RWF_DSYNC) != 0);
}

int ftruncate(int fd, off_t len)
{
    return logged(REAL(ftruncate)(fd, len), "write", fd, NULL);
}

int posix_fallocate(int fd, off_t at, off_t len)
{
    return logged(REAL(posix_fallocate)(fd, at, len), "write", fd, NULL);
}

int fsync(int fd)
{
    return logged(REAL(fsync)(fd), "flush", fd, NULL);
}

int fdatasync(int fd)
{
    return logged(REAL(fdatasync)(fd), "flush", fd, NULL);
}

int syncfs(int fd)
{
    return logged(REAL(syncfs)(fd), "syncfs", fd, NULL);
}

int sync_file_range(int fd, off64_t at, off64_t len, unsigned flags)
{
    return logged(REAL(sync_file_range)(fd, at, len, flags), "write-back", fd, NULL);
}

int renameat2(int from_dir, const char *from, int to_dir, const char *to, unsigned flags)
{
    const int rc = REAL(renameat2)(from_dir, from, to_dir, to, flags);

    if (rc == 0 && log_fd >= 0)
        add_line("rename", name_of(from_dir, from).text, name_of(to_dir, to).text);
    return rc;
}

int renameat(int from_dir, const char *from, int to_dir, const char *to)
{
    return renameat2(from_dir, from, to_dir, to, 0);
}

int rename(const char *from, const char *to)
{
    return renameat2(AT_FDCWD, from, AT_FDCWD, to, 0);
}

int unlinkat(int dir, const char *path, int flags)
{
    return logged(REAL(unlinkat)(dir, path, flags), "remove", dir, path);
}

int unlink(const char *path)
{
    return unlinkat(AT_FDCWD, path, 0);
}

int mkdir(const char *path, mode_t mode)
{
    return logged(REAL(mkdir)(path, mode), "create", AT_FDCWD, path);
}

int link(const char *from, const char *to)
{
    return logged(REAL(link)(from, to), "create", AT_FDCWD, to);
}

int symlink(const char *target, const char *path)
{
    return logged(REAL(symlink)(target, path), "create", AT_FDCWD, path);
}

int setxattr(const char *path, const char *name, const void *value, size_t len, int flags)
{
    return logged_attribute(REAL(setxattr)(path, name, value, len, flags), AT_FDCWD, path, name);
}

int fsetxattr(int fd, const char *name, const void *value, size_t len, int flags)
{
    return logged_attribute(REAL(fsetxattr)(fd, name, value, len, flags), fd, NULL, name);
}

int removexattr(const char *path, const char *name)
{
    return logged_attribute(REAL(removexattr)(path, name), AT_FDCWD, path, name);
}

int umount(const char *path)
{
    return logged(REAL(umount)(path), "unmount", AT_FDCWD, path);
}

/* A write through AIO is logged when it is submitted. */
static void log_submitted(struct iocb *const *blocks, long count)
{
    for (long i = 0; i < count; i++)
        if (blocks[i]->aio_lio_opcode == IOCB_CMD_PWRITE)
            (void)logged_write(1, (int)blocks[i]->aio_fildes,
                               (blocks[i]->aio_rw_flags & RWF_DSYNC) != 0);
}

long syscall(long number, ...)
{
    va_list list;
    void *a[6];
    long rc;

    va_start(list, number);
    for (size_t i = 0; i < sizeof(a) / sizeof(*a); i++)
        a[i] = va_arg(list, void *);
    va_end(list);
    if (number == SYS_io_setup && refuses_aio) {
        errno = ENOSYS;
        return -1;
    }
    rc = REAL(syscall)(number, a[0], a[1], a[2], a[3], a[4], a[5]);
    if (number == SYS_io_submit)
        log_submitted(a[2], rc);
    return rc;
}

/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
