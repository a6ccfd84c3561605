/* Allocates and frees the disk space of a thin copy. */
#include "mirror/thin_files.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/sys/file.h"

#define MARGIN_FILE "margin"
#define PIECES_MAX  32

bool thin_files_exist(const char *dir)
{
    return access(path_of("%s/" MARGIN_FILE, dir).text, F_OK) == 0;
}

/* Not posix_fallocate(), whose substitute for the system call writes to the file. */
static int allocate(int file, uint64_t offset, uint64_t len)
{
    if (fallocate(file, 0, (off_t)offset, (off_t)len) == 0 || errno == EOPNOTSUPP)
        return 0;
    return errno == EDQUOT ? -ENOSPC : -errno;
}

static int resize(int fd, uint64_t len)
{
    struct stat st;
    int rc;

    if (fstat(fd, &st) < 0)
        return -errno;
    rc = len > (uint64_t)st.st_size ? allocate(fd, 0, len) : 0;
    return ftruncate(fd, rc < 0 ? st.st_size : (off_t)len) < 0 ? -errno : rc;
}

int thin_files_set_margin(const char *dir, uint64_t len)
{
    const int fd = open(path_of("%s/" MARGIN_FILE, dir).text, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    const int rc = fd < 0 ? -errno : resize(fd, len);

    fd_close(fd);
    return rc;
}

struct thin_sizes thin_files_measure(const char *dir)
{
    struct thin_sizes sizes = { 0 };
    struct stat st;

    if (stat(path_of("%s/image", dir).text, &st) == 0)
        sizes.held = (uint64_t)st.st_blocks * 512;
    if (stat(path_of("%s/" MARGIN_FILE, dir).text, &st) == 0)
        sizes.margin = (uint64_t)st.st_size;
    return sizes;
}

int thin_files_open_margin(int dir_fd)
{
    const int fd = openat(dir_fd, MARGIN_FILE, O_WRONLY | O_CLOEXEC);

    if (fd < 0)
        return -errno;
    return fd;
}

uint64_t thin_files_missing(struct thin_need need)
{
    alignas(struct fiemap)
        uint8_t room[sizeof(struct fiemap) + PIECES_MAX * sizeof(struct fiemap_extent)] = { 0 };
    struct fiemap *map = (void *)room;
    const uint64_t end = need.offset + need.len;
    uint64_t missing = need.len;

    for (uint64_t at = need.offset; at < end;) {
        *map =
            (struct fiemap){ .fm_start = at, .fm_length = end - at, .fm_extent_count = PIECES_MAX };
        if (ioctl(need.file, FS_IOC_FIEMAP, map) < 0 || map->fm_mapped_extents == 0)
            break;
        for (const struct fiemap_extent *e = map->fm_extents;
             e < map->fm_extents + map->fm_mapped_extents; e++) {
            const uint64_t from = MAX(e->fe_logical, at),
                           to = MIN(e->fe_logical + e->fe_length, end);

            if (to <= from)
                return missing;
            missing -= to - from;
            at = to;
        }
    }
    return missing;
}

/* Returns whether the margin had that much. */
static bool spend_margin(int margin, uint64_t len)
{
    struct stat st;

    return fstat(margin, &st) == 0 && st.st_size > 0 &&
           ftruncate(margin, st.st_size - MIN(st.st_size, (off_t)len)) == 0 &&
           st.st_size >= (off_t)len;
}

int thin_files_allocate(struct thin_need need, int margin, uint64_t floor, bool may_take_all)
{
    const uint64_t missing = thin_files_missing(need);
    struct statvfs fs;
    uint64_t free_len;
    int rc;

    if (missing == 0)
        return 0;
    free_len = fstatvfs(need.file, &fs) < 0 ? UINT64_MAX : (uint64_t)fs.f_bavail * fs.f_frsize;
    if (free_len < floor + missing && !spend_margin(margin, missing) && !may_take_all &&
        free_len < floor / 2 + missing)
        return -ENOSPC;
    rc = allocate(need.file, need.offset, need.len);
    /* The host's file system may need space for its own records, or a quota may be the limit. */
    if (rc == -ENOSPC && spend_margin(margin, MAX(missing, MIB)))
        rc = allocate(need.file, need.offset, need.len);
    return rc;
}

bool thin_files_punch(int file, uint64_t offset, uint64_t len)
{
    return fallocate(file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)offset, (off_t)len) ==
           0;
}
