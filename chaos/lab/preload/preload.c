/* chaos/lab/preload/preload.c - Loaded into a lab's daemons before libc: clocks that are wrong, and
 * disks that are slow, hang or fail.
 *
 * Only calls on files of the node's disk are touched. The variables that load it are removed at
 * once, so that nothing the daemon starts has it, except the servers of mirrored volumes. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#include "chaos/lab/preload/preload.h"

#define NS 1000000000LL

static struct preload_control none, *control = &none;
static char variables[2][256];

__attribute__((constructor)) static void load(void)
{
    const char *path = getenv(PRELOAD_VARIABLE), *library = getenv("LD_PRELOAD");
    int fd = path == NULL ? -1 : open(path, O_RDWR | O_CLOEXEC);
    void *mapped = fd < 0 ? MAP_FAILED : mmap(NULL, sizeof(*control), PROT_READ, MAP_SHARED, fd, 0);

    if (mapped != MAP_FAILED)
        control = mapped;
    if (fd >= 0)
        (void)close(fd);
    if (path == NULL || library == NULL)
        return;
    (void)snprintf(variables[0], sizeof(variables[0]), "LD_PRELOAD=%s", library);
    (void)snprintf(variables[1], sizeof(variables[1]), PRELOAD_VARIABLE "=%s", path);
    (void)unsetenv("LD_PRELOAD");
    (void)unsetenv(PRELOAD_VARIABLE);
}

/* The next definition of a function: that of libc. */
#define NEXT(name)               \
    static typeof(&(name)) next; \
    if (next == NULL)            \
    *(void **)(&next) = dlsym(RTLD_NEXT, #name)

/* Such a server reads no other variable. */
int posix_spawnp(pid_t *pid, const char *file, const posix_spawn_file_actions_t *actions,
                 const posix_spawnattr_t *attributes, char *const argv[], char *const env[])
{
    NEXT(posix_spawnp);
    char *const own[] = { variables[0], variables[1], NULL };
    bool serves = strcmp(basename(file), "shoal-mirror") == 0 && strcmp(argv[1], "serve") == 0;

    return next(pid, file, actions, attributes, argv, serves ? own : env);
}

/* --- Clocks */

static long long shifted(long long now)
{
    long long since = now - control->speed_from;

    return now + control->offset_ns + (control->speed == 0 ? 0 : since / 1000000 * control->speed);
}

int clock_gettime(clockid_t id, struct timespec *t)
{
    NEXT(clock_gettime);
    int rc = next(id, t);
    long long now;

    if (rc != 0 || id != CLOCK_REALTIME || (control->offset_ns == 0 && control->speed == 0))
        return rc;
    now = shifted(t->tv_sec * NS + t->tv_nsec);
    t->tv_sec = now / NS;
    t->tv_nsec = now % NS;
    return 0;
}

int gettimeofday(struct timeval *restrict t, void *restrict zone)
{
    struct timespec now;

    (void)zone;
    (void)clock_gettime(CLOCK_REALTIME, &now);
    t->tv_sec = now.tv_sec;
    t->tv_usec = now.tv_nsec / 1000;
    return 0;
}

time_t time(time_t *out)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    if (out != NULL)
        *out = now.tv_sec;
    return now.tv_sec;
}

/* --- Disks */

static bool is_ours(int fd)
{
    struct stat st;

    return fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && st.st_dev == control->device;
}

static bool fails(int fd)
{
    while (control->hangs != 0 && is_ours(fd))
        (void)nanosleep(&(struct timespec){ .tv_nsec = NS / 50 }, NULL);
    if (control->write_error == 0 || !is_ours(fd))
        return false;
    errno = (int)control->write_error;
    return true;
}

static bool flush_fails(int fd)
{
    long long extra = control->flush_ns;
    struct timespec t = { .tv_sec = extra / NS, .tv_nsec = extra % NS };

    if (extra > 0 && is_ours(fd))
        (void)nanosleep(&t, NULL);
    return fails(fd);
}

/* Every 61st sector of an image is bad until it is written, as with a disk that has spare sectors. */
enum { IMAGE_FD = 4, SECTOR_LEN = 4096, BAD_SECTOR_EVERY = 61, MENDED_MAX = 1 << 16 };

static _Atomic uint64_t mended_in[MENDED_MAX]; /* the value of `bad_sectors` at the last write */

static bool has_bad_sector(int fd, size_t len, off_t at, bool mends)
{
    const uint64_t fault = control->bad_sectors;
    bool is_bad = false;

    if (fault == 0 || fd != IMAGE_FD || strcmp(program_invocation_short_name, "shoal-mirror") != 0)
        return false;
    for (uint64_t i = (uint64_t)at / SECTOR_LEN; i * SECTOR_LEN < (uint64_t)at + len; i++) {
        _Atomic uint64_t *mended = &mended_in[i / BAD_SECTOR_EVERY % MENDED_MAX];

        if (i % BAD_SECTOR_EVERY != fault % BAD_SECTOR_EVERY)
            continue;
        is_bad = is_bad || *mended != fault;
        if (mends)
            *mended = fault;
    }
    return is_bad;
}

ssize_t pread(int fd, void *bytes, size_t len, off_t at)
{
    NEXT(pread);
    if (!has_bad_sector(fd, len, at, /*mends=*/false))
        return next(fd, bytes, len, at);
    errno = EIO;
    return -1;
}

/* While the disk has a fault, AIO is refused. The server of a mirrored volume then makes the calls that are seen here. */
long syscall(long number, ...)
{
    NEXT(syscall);
    va_list list;
    long a[6];

    if (number == SYS_io_submit && (control->hangs != 0 || control->write_error != 0 ||
                                    control->bad_sectors != 0 || control->flush_ns != 0)) {
        errno = EAGAIN;
        return -1;
    }
    va_start(list, number);
    for (size_t i = 0; i < sizeof(a) / sizeof(*a); i++)
        a[i] = va_arg(list, long);
    va_end(list);
    return next(number, a[0], a[1], a[2], a[3], a[4], a[5]);
}

int fsync(int fd)
{
    NEXT(fsync);
    return flush_fails(fd) ? -1 : next(fd);
}

int fdatasync(int fd)
{
    NEXT(fdatasync);
    return flush_fails(fd) ? -1 : next(fd);
}

ssize_t write(int fd, const void *bytes, size_t len)
{
    NEXT(write);
    return fails(fd) ? -1 : next(fd, bytes, len);
}

ssize_t writev(int fd, const struct iovec *parts, int count)
{
    NEXT(writev);
    return fails(fd) ? -1 : next(fd, parts, count);
}

ssize_t pwrite(int fd, const void *bytes, size_t len, off_t at)
{
    NEXT(pwrite);
    (void)has_bad_sector(fd, len, at, /*mends=*/true);
    return fails(fd) ? -1 : next(fd, bytes, len, at);
}

ssize_t pwritev(int fd, const struct iovec *parts, int count, off_t at)
{
    NEXT(pwritev);
    return fails(fd) ? -1 : next(fd, parts, count, at);
}

/* What programs with large files call; off_t is the same here. */
ssize_t pread64(int fd, void *bytes, size_t len, off64_t at)
{
    return pread(fd, bytes, len, at);
}

ssize_t pwrite64(int fd, const void *bytes, size_t len, off64_t at)
{
    return pwrite(fd, bytes, len, at);
}

ssize_t pwritev64(int fd, const struct iovec *parts, int count, off64_t at)
{
    return pwritev(fd, parts, count, at);
}
