/* Compares the free space of a disk with its reserve. */
#include "node/worker/storage/reserve.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "base/sys/file.h"

#include "base/attr.h"

#define BYTES_PER_MS_MAX (4 * MIB) /* that a program writes to the page cache */
#define PROBE_LEN        ((off_t)MIB)
#define WAIT_MS_MAX      50

static bool measure(const char *dir, struct disk_usage *out)
{
    struct statvfs fs;

    if (statvfs(dir, &fs) < 0 || fs.f_blocks == 0)
        return false;
    *out = (struct disk_usage){ .bytes = (uint64_t)fs.f_blocks * fs.f_frsize,
                                .free_bytes = (uint64_t)fs.f_bavail * fs.f_frsize,
                                .inodes = fs.f_files,
                                .free_inodes = fs.f_favail };
    return true;
}

bool reserve_is_still_full(const char *dir, const struct disk_limit *min_free)
{
    struct disk_usage usage;

    return measure(dir, &usage) && disk_level_of(min_free, &usage, DISK_FULL) == DISK_FULL;
}

uint64_t reserve_room(const char *dir, const struct disk_limit *min_free)
{
    struct disk_usage usage;

    if (!measure(dir, &usage))
        return INT64_MAX;
    if (min_free == NULL)
        return usage.free_bytes;
    if (disk_level_of(min_free, &usage, DISK_OK) == DISK_FULL)
        return 0;
    return usage.free_bytes - MIN(usage.free_bytes, disk_limit_bytes(min_free, &usage));
}

struct disk_space reserve_measure(const char *dir, const struct disk_limit *min_free)
{
    struct disk_usage usage;

    return measure(dir, &usage)
               ? (struct disk_space){ usage.free_bytes, disk_limit_bytes(min_free, &usage) }
               : (struct disk_space){ .free = INT64_MAX };
}

struct disk_limit reserve_raised(const char *dir, const struct disk_limit *min_free, uint64_t bytes)
{
    struct disk_usage usage;

    if (!measure(dir, &usage))
        return *min_free;
    return (struct disk_limit){ .bytes = disk_limit_bytes(min_free, &usage) + bytes,
                                .percent = 100 };
}

bool reserve_has_room(const char *dir, uint64_t bytes, const struct disk_limit *min_free)
{
    return reserve_room(dir, min_free) >= bytes;
}

bool reserve_is_ignored(const char *dir)
{
    const int fd = open(dir, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    struct stat st;
    const bool is_ignored = fd >= 0 && posix_fallocate(fd, 0, PROBE_LEN) == 0 &&
                            fstat(fd, &st) == 0 && st.st_blocks * 512 < PROBE_LEN / 2;

    fd_close(fd);
    return is_ignored;
}

bool reserve_has_inodes(const char *dir, uint64_t count)
{
    struct statvfs fs;

    /* btrfs has no fixed number. */
    return statvfs(dir, &fs) < 0 || fs.f_files == 0 || fs.f_favail >= count;
}

int reserve_wait_ms(const char *dir, const struct disk_limit *min_free)
{
    uint64_t room = reserve_room(dir, min_free);

    return room == 0 ? 0 : (int)MIN(room / BYTES_PER_MS_MAX + 1, WAIT_MS_MAX);
}
