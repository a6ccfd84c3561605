/* Estimates how large an ext4 file system must be to hold a given set of files. The estimate
 * assumes the layout that ext4_format() creates. */
#include "node/worker/storage/replication/image_size.h"

#include <fcntl.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/byte_order.h"
#include "base/sys/file.h"

/* The estimated size is rounded up to a multiple of GRAIN. It also includes one extra GRAIN, which
 * is enough for the journal of a small file system. */
#define GRAIN (32 * (uint64_t)MIB)
/* ext4 keeps no more than this from files, unless ext4_limit_free_space() has told it to. */
#define KEPT_LEN_MAX        (16 * (uint64_t)MIB)
#define GROUP_LEN           (128 * (uint64_t)MIB)
#define BYTES_PER_INODE     8192
#define INODES_PER_GROUP_AT (1024 + 0x28)

uint64_t image_size_for(struct tree_size files, uint64_t too_small, uint32_t inodes_per_group)
{
    const uint64_t inodes = files.inodes + files.inodes / 8 + 16;
    const uint64_t bytes = MAX(files.block_bytes, too_small);
    uint64_t for_inodes = inodes * BYTES_PER_INODE;

    /* ext4 gains inodes only by adding block groups. The number of inodes per group is fixed
     * when the file system is created, and is low if the file system was small at that time. */
    if (inodes_per_group != 0)
        for_inodes = inodes <= inodes_per_group
                         ? 0
                         : (inodes + inodes_per_group - 1) / inodes_per_group * GROUP_LEN;
    return (MAX(bytes + bytes / 4 + GRAIN, for_inodes) + GRAIN - 1) / GRAIN * GRAIN;
}

/* Reads the number of inodes per block group from the ext4 disk image at the path `image`. Returns
 * 0 on failure. The number never changes, so it is safe to read while the file system is
 * mounted. */
static uint32_t read_inodes_per_group(const char *image)
{
    const int fd = open(image, O_RDONLY | O_CLOEXEC);
    uint8_t number[4];
    const bool is_read =
        fd >= 0 && pread(fd, number, sizeof(number), INODES_PER_GROUP_AT) == sizeof(number);

    fd_close(fd);
    return is_read ? (uint32_t)le_get(number, sizeof(number)) : 0;
}

uint64_t image_size_needed(struct tree_size files, const char *dir, const char *image)
{
    const uint32_t inodes_per_group = image == NULL ? 0 : read_inodes_per_group(image);
    struct statvfs fs;
    uint64_t size;

    if (statvfs(dir, &fs) < 0)
        return image_size_for(files, 0, inodes_per_group);
    size = (uint64_t)fs.f_blocks * fs.f_frsize;
    if ((uint64_t)(fs.f_bfree - fs.f_bavail) * fs.f_frsize > KEPT_LEN_MAX &&
        files.inodes < fs.f_files)
        return 0;
    return image_size_for(files, size, inodes_per_group);
}
