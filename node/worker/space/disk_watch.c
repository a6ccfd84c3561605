/* node/worker/space/disk_watch.c - Watches the free space on the disk of the state directory. */
#include "node/worker/space/disk_watch.h"

#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/log.h"

#define RESERVE_BYTES (1 * MIB)

static bool allocate(const char *path)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    bool is_allocated = fd >= 0 && posix_fallocate(fd, 0, RESERVE_BYTES) == 0;

    if (fd >= 0)
        (void)close(fd); /* it has no contents to lose */
    return is_allocated;
}

static void adjust_reserve(struct disk_watch *w, const struct disk_usage *usage)
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof(path), "%s/reserve", w->dir);
    if (usage->free_bytes < RESERVE_BYTES || (usage->inodes > 0 && usage->free_inodes == 0)) {
        (void)unlink(path); /* it may be gone already */
        w->has_reserve = false;
    } else if (!w->has_reserve && w->level == DISK_OK && usage->free_bytes > 4 * RESERVE_BYTES) {
        w->has_reserve = allocate(path);
    }
}

static void log_full(const struct disk_watch *w, const struct disk_usage *usage)
{
    uint64_t limit = disk_limit_bytes(&w->limit, usage);
    char left[128];

    if (usage->free_bytes < limit)
        (void)snprintf(left, sizeof(left),
                       "%" PRIu64 " MiB left, --disk-min-free is %" PRIu64 " MiB",
                       usage->free_bytes / MIB, (limit + MIB - 1) / MIB);
    else
        (void)snprintf(left, sizeof(left), "%" PRIu64 " inodes left", usage->free_inodes);
    log_error("disk",
              "the disk of %s is full (%s); this node gets no new tasks until it has more space",
              w->dir, left);
}

enum disk_level disk_watch_check(struct disk_watch *w)
{
    enum disk_level before = w->level;
    struct disk_usage usage;
    struct statvfs fs;

    if (statvfs(w->dir, &fs) < 0)
        return w->level; /* writes fail too, and report why */
    usage = (struct disk_usage){ .bytes = (uint64_t)fs.f_blocks * fs.f_frsize,
                                 .free_bytes = (uint64_t)fs.f_bavail * fs.f_frsize,
                                 .inodes = fs.f_files,
                                 .free_inodes = fs.f_favail };
    w->level = disk_level_of(&w->limit, &usage, before);
    w->room = usage.free_bytes - MIN(usage.free_bytes, disk_limit_bytes(&w->limit, &usage));
    if (w->level == DISK_FULL && before != DISK_FULL)
        log_full(w, &usage);
    if (w->level != DISK_FULL && before == DISK_FULL)
        log_info("disk", "the disk of %s has space again", w->dir);
    adjust_reserve(w, &usage);
    return w->level;
}
