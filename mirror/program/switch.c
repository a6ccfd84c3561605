/* Writes a point over an image. The first sector gets a rewind marker before all other writes, and
 * the point's superblock after them. */
#include "mirror/program/switch.h"

#include <errno.h>
#include <unistd.h>

#include "base/err.h"
#include "mirror/points/marker.h"
#include "mirror/program/past.h"
#include "mirror/state/set.h"

/* Writes the first sector between two flushes, so that it reaches the disk after all earlier writes
 * and before all later writes. */
static int write_first_sector(int file, const uint8_t sector[MIRROR_SECTOR_LEN], struct errmsg *why)
{
    ssize_t done = fsync(file);

    if (done == 0)
        done = pwrite(file, sector, MIRROR_SECTOR_LEN, 0);
    if (done != MIRROR_SECTOR_LEN)
        return errmsg_system(why, done < 0 ? -errno : -EIO, "cannot write the rewind");
    return fsync(file) < 0 ? errmsg_system(why, -errno, "cannot flush the rewind") : 0;
}

int switch_to_point(const char *dir, int file, const struct switch_order *order, struct errmsg *why)
{
    static struct past past;
    static uint8_t superblock[MIRROR_SECTOR_LEN];
    uint8_t marker[MIRROR_SECTOR_LEN] = { 0 };
    int rc = past_open(&past, dir, &order->target, why);

    rewind_marker_write(marker, order->undo_point, order->has_no_undo);
    past.unused = order->unused;
    past.first_sector = superblock;
    if (rc == 0)
        rc = write_first_sector(file, marker, why);
    if (rc == 0)
        rc = past_copy(&past, file, why);
    /* Sector 0 holds the ext4 superblock. When `marker` overwrote it above, the undo log should
     * have saved the old content. The log does not save damaged sectors, though. So if
     * past_copy() did not find sector 0 in the log, the superblock was damaged. */
    if (rc == 0 && !past_has(&past, 0))
        rc = errmsg_set(why, ERR_CORRUPT,
                        "the volume's file system has a damaged superblock at the chosen point; "
                        "choose an earlier time");
    return rc < 0 ? rc : write_first_sector(file, superblock, why);
}

int switch_back_if_interrupted(const char *dir, int file, struct errmsg *why)
{
    uint8_t marker[MIRROR_SECTOR_LEN];
    struct switch_order order = { 0 };
    struct point newest;
    int rc;

    /* Do nothing unless sector 0 has the marker of an unfinished rewind. A read error is left for
     * the following mount or fsck to report. */
    if (pread(file, marker, sizeof(marker), 0) != (ssize_t)sizeof(marker) ||
        (order.undo_point = rewind_marker_undo_point(slice_of(marker, sizeof(marker)))) == 0)
        return 0;
    order.has_no_undo = rewind_marker_has_no_undo(slice_of(marker, sizeof(marker)));
    rc = point_files_find(dir, order.undo_point, &order.target, &newest, why);
    if (rc == ERR_NOT_FOUND)
        return errmsg_set(why, rc,
                          "a rewind was interrupted, and this copy has no point of the state "
                          "before it; use the other copy, or restore a backup");
    return rc < 0 ? rc : switch_to_point(dir, file, &order, why);
}
