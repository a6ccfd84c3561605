/* Replacing is write to a temporary name, fsync, rename, fsync of the directory. */
#include "base/sys/file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdarg.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#ifdef __linux__
#include <linux/openat2.h>
#include <sys/syscall.h>
#endif

#include "base/check.h"
#include "base/err.h"
#include "base/text/parse.h"

struct path path_of(const char *format, ...)
{
    struct path p;
    va_list args;
    int len;

    va_start(args, format);
    len = vsnprintf(p.text, sizeof(p.text), format, args);
    va_end(args);
    CHECK(len >= 0 && (size_t)len < sizeof(p.text));
    return p;
}

void fd_close(int fd)
{
    if (fd >= 0)
        (void)close(fd);
}

int file_read_fd(int fd, struct buf *out)
{
    uint8_t chunk[16384];
    ssize_t got;
    int rc = 0;

    while (rc == 0 && (got = read(fd, chunk, sizeof(chunk))) != 0) {
        if (got > 0) {
            rc = buf_append(out, chunk, (size_t)got);
            sodium_memzero(chunk, (size_t)got); /* it may contain keys */
        } else if (errno != EINTR) {
            rc = -errno;
        }
    }
    return rc;
}

int file_read(int dir_fd, const char *path, struct buf *out)
{
    int fd = openat(dir_fd, path, O_RDONLY | O_CLOEXEC);
    int rc;

    if (fd < 0)
        return -errno;
    rc = file_read_fd(fd, out);
    close(fd);
    return rc;
}

int file_read_text(const char *path, char *out, size_t cap)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t len = fd < 0 ? -1 : read(fd, out, cap - 1);
    int rc = len < 0 ? -errno : 0;

    out[len < 0 ? 0 : len] = '\0';
    fd_close(fd);
    return rc;
}

int file_read_number(const char *path, uint64_t *out)
{
    char text[32];
    int rc = file_read_text(path, text, sizeof(text));

    if (rc < 0)
        return rc;
    text[strcspn(text, "\n")] = '\0';
    return parse_uint(text, 0, UINT64_MAX, out) ? 0 : ERR_MALFORMED;
}

int file_write_all(int fd, struct slice bytes)
{
    while (bytes.len > 0) {
        ssize_t put = write(fd, bytes.ptr, bytes.len);

        if (put < 0) {
            if (errno == EINTR)
                continue;
            return -errno;
        }
        bytes.ptr += put;
        bytes.len -= (size_t)put;
    }
    return 0;
}

static int write_new(int dir_fd, const char *path, struct slice bytes, mode_t mode,
                     enum file_durability durability)
{
    int fd = openat(dir_fd, path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, mode);
    int rc;

    if (fd < 0)
        return -errno;
    /* A private file stays private, although an old one of this name may have another mode. */
    rc = mode == 0600 && fchmod(fd, mode) < 0 ? -errno : file_write_all(fd, bytes);
    if (rc == 0 && durability == FILE_SYNCED && fsync(fd) < 0)
        rc = -errno;
    if (close(fd) < 0 && rc == 0)
        rc = -errno;
    return rc;
}

int file_write(const char *path, struct slice bytes, mode_t mode)
{
    return write_new(AT_FDCWD, path, bytes, mode, FILE_CACHED);
}

int dir_sync(const char *path)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc;

    if (fd < 0)
        return -errno;
    rc = fsync(fd) < 0 ? -errno : 0;
    close(fd);
    return rc;
}

int file_rename(const char *from, const char *to)
{
    return rename(from, to) < 0 ? -errno : 0;
}

int file_replace_in(const char *dir, const char *name, struct slice bytes, mode_t mode,
                    enum file_durability durability)
{
    struct path temporary = path_of("%s.new", name);
    int dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC), rc;

    if (dir_fd < 0)
        return -errno;
    rc = write_new(dir_fd, temporary.text, bytes, mode, durability);
    if (rc == 0 && renameat(dir_fd, temporary.text, dir_fd, name) < 0)
        rc = -errno;
    if (rc < 0)
        (void)unlinkat(dir_fd, temporary.text, 0); /* incomplete; it may contain keys */
    else if (durability == FILE_SYNCED && fsync(dir_fd) < 0)
        rc = -errno;
    close(dir_fd);
    return rc;
}

int file_replace(const char *path, struct slice bytes, mode_t mode, enum file_durability durability)
{
    const char *slash = strrchr(path, '/'), *name = slash == NULL ? path : slash + 1;
    struct path dir = path_of("%.*s.", (int)(name - path), path);

    return file_replace_in(dir.text, name, bytes, mode, durability);
}

int dir_make(const char *path, mode_t mode)
{
    struct path p;

    if (path[0] == '\0' || strlen(path) >= sizeof(p.text))
        return -ENAMETOOLONG;
    p = path_of("%s", path);
    for (char *slash = strchr(p.text + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        if (mkdir(p.text, mode) < 0 && errno != EEXIST)
            return -errno;
        *slash = '/';
    }
    return mkdir(p.text, mode) < 0 && errno != EEXIST ? -errno : 0;
}

static int each_entry(DIR *dir, int (*each)(void *arg, int dir_fd, const char *name), void *arg)
{
    struct dirent *entry;

    while ((errno = 0, entry = readdir(dir)) != NULL) {
        int rc;

        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
            continue;
        rc = each(arg, dirfd(dir), entry->d_name);
        if (rc < 0)
            return rc;
    }
    return -errno;
}

static int each_entry_of_fd(int fd, int (*each)(void *arg, int dir_fd, const char *name), void *arg)
{
    DIR *dir = fdopendir(fd); /* takes fd */
    int rc;

    if (dir == NULL) {
        rc = -errno;
        close(fd);
        return rc;
    }
    rc = each_entry(dir, each, arg);
    closedir(dir);
    return rc;
}

int dir_each(const char *path, int (*each)(void *arg, int dir_fd, const char *name), void *arg)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    return fd < 0 ? -errno : each_entry_of_fd(fd, each, arg);
}

static int refuse_entry(UNUSED void *arg, UNUSED int dir_fd, UNUSED const char *name)
{
    return -ENOTEMPTY;
}

int dir_check_empty(const char *path)
{
    return dir_each(path, refuse_entry, NULL);
}

#ifdef __linux__

int file_system_sync(const char *dir)
{
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC), rc;

    if (fd < 0)
        return -errno;
    rc = syncfs(fd) < 0 ? -errno : 0;
    close(fd);
    return rc;
}

int file_open_in_root(int root_fd, const char *path, int flags, mode_t mode)
{
    struct open_how how = { .flags = (uint64_t)(unsigned)(flags | O_CLOEXEC),
                            .mode = mode,
                            .resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS };
    long fd;

    if ((flags & (O_CREAT | O_TMPFILE)) == 0)
        how.mode = 0;
    do { /* -EAGAIN: something was renamed below us meanwhile */
        fd = syscall(__NR_openat2, root_fd, path, &how, sizeof(how));
    } while (fd < 0 && (errno == EAGAIN || errno == EINTR));
    return fd < 0 ? -errno : (int)fd;
}

int dir_make_in_root(int root_fd, const char *path, mode_t mode)
{
    struct path p = path_of("%s", path);
    int dir = file_open_in_root(root_fd, "/", O_PATH | O_DIRECTORY, 0);
    char *save = NULL;

    /* Opened from the root each time, so that a link in the middle is resolved inside it. */
    for (char *part = strtok_r(p.text, "/", &save); part != NULL && dir >= 0;
         part = strtok_r(NULL, "/", &save)) {
        size_t prefix_len = (size_t)(part - p.text) + strlen(part);
        struct path prefix = path_of("%.*s", (int)prefix_len, path);

        if (mkdirat(dir, part, mode) < 0 && errno != EEXIST) {
            int rc = -errno;

            close(dir);
            return rc;
        }
        close(dir);
        dir = file_open_in_root(root_fd, prefix.text, O_PATH | O_DIRECTORY, 0);
    }
    if (dir < 0)
        return dir;
    close(dir);
    return 0;
}

bool dir_is_mount_point(const char *path)
{
    struct statx st;

    return statx(AT_FDCWD, path, 0, 0, &st) == 0 &&
           (st.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

#else /* without bind mounts */

bool dir_is_mount_point(const char *path)
{
    struct stat own, parent;

    return stat(path, &own) == 0 && stat(path_of("%s/..", path).text, &parent) == 0 &&
           own.st_dev != parent.st_dev;
}

#endif
