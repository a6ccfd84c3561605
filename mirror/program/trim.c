/* Gives the space of a thin volume's deleted files back to the disk. The kernel discards the free blocks of each
 * range that it is told to trim, and the copy's process makes holes of them in both images. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/sys/clock.h"
#include "mirror/program/commands.h"
#include "mirror/state/set.h"

/* The volume's requests wait behind a range's discards. */
#define RANGE_LEN (8 * MIRROR_EXTENT_LEN)

/* The lock keeps the volume from being unmounted meanwhile. Returns the trimmed bytes, or an error. */
static int64_t trim_range(int lock, const char *target, uint64_t offset, uint64_t len)
{
    int64_t rc;

    if (flock(lock, LOCK_SH) < 0)
        return -errno;
    rc = dir_is_mount_point(target) ? ext4_trim(target, offset, len) : -ENOENT;
    (void)flock(lock, LOCK_UN);
    return rc;
}

/* Returns the length of the range at the first extent from `*offset` on that has data; 0 if there is none. */
static uint64_t next_range(int image, uint64_t *offset)
{
    const off_t data = lseek(image, (off_t)*offset, SEEK_DATA);
    uint64_t len = MIRROR_EXTENT_LEN;

    if (data < 0)
        return 0;
    *offset = (uint64_t)data / MIRROR_EXTENT_LEN * MIRROR_EXTENT_LEN;
    /* Free extents that are holes already are left out, since discarding them again would cost as much. */
    for (; len < RANGE_LEN; len += MIRROR_EXTENT_LEN) {
        const off_t next = lseek(image, (off_t)(*offset + len), SEEK_DATA);

        if (next < 0 || (uint64_t)next >= *offset + len + MIRROR_EXTENT_LEN)
            break;
    }
    return len;
}

int trim_copy(const char *dir, const char *target, uint64_t most, struct errmsg *why)
{
    const int lock = open(dir, O_RDONLY | O_CLOEXEC);
    const int image = lock < 0 ? -1 : openat(lock, "image", O_RDONLY | O_CLOEXEC);
    /* Blocks are free only once the journal has their deletion. */
    int64_t rc = image < 0 ? -errno : file_system_sync(target);
    uint64_t offset = 0, len;

    for (; rc >= 0 && (len = next_range(image, &offset)) > 0; offset += len) {
        const mono_ns began = clock_mono();

        if (most == 0)
            return TRIM_HAS_MORE;
        rc = trim_range(lock, target, offset, len);
        if (rc <= 0)
            continue;
        most -= MIN(most, (uint64_t)rc);
        (void)poll(NULL, 0, (int)MIN((clock_mono() - began) / NS_PER_MS / 2, 1000u));
    }
    return rc < 0 ? errmsg_system(why, (int)rc, "cannot free the space of its deleted files") : 0;
}
