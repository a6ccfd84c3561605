/* Mounts, checks and unmounts a mirrored volume on its holder.
 *
 *     the volume's directory -> ext4 -> loop device -> FUSE file -> the process of the copy
 *
 * Only the directory has a name. Each layer keeps the next alive, so a crash at any step leaves
 * nothing behind. The volume is mounted in two namespaces, the runtime's and the host's. The daemon
 * sees the host's mount, so that mount is made last and removed last. */
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/mount_tree.h"
#include "mirror/control.h"
#include "mirror/ext4.h"
#include "mirror/image.h"
#include "mirror/lineage.h"
#include "mirror/point_view.h"
#include "mirror/points/marker.h"
#include "mirror/program/commands.h"
#include "mirror/program/device.h"
#include "mirror/program/past.h"
#include "mirror/program/switch.h"
#include "mirror/state/points_command.h"
#include "mirror/thin_files.h"

#define FSCK_LOG_LEN_MAX    MIB
#define ZEROS_WORTH_A_MOUNT (16 * MIB)
#define NOT_SERVED          "cannot access the volume's disk image, which shoal-mirror serves"

enum { OF_RUNTIME, OF_HOST, NAMESPACES };

/* Locks the copy's directory, and opens the mount namespaces. The lock is needed because a
 * command that the previous daemon has started may still be running. */
static int begin(const char *dir, const char *namespace, int out[NAMESPACES], struct errmsg *why)
{
    int lock = open(dir, O_RDONLY | O_CLOEXEC);

    out[OF_RUNTIME] = open(namespace, O_RDONLY | O_CLOEXEC);
    out[OF_HOST] = open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC);
    return lock < 0 || out[OF_HOST] < 0 || flock(lock, LOCK_EX) < 0
               ? errmsg_system(why, -errno, "%s", dir)
               : 0;
}

static int open_image(const char *dir, int flags, struct errmsg *why)
{
    const int file = open(path_of("%s/image", dir).text, O_RDWR | O_CLOEXEC | flags);

    if (file < 0)
        return errmsg_system(why, -errno, NOT_SERVED);
    return file;
}

/* Opens the volume's disk image through FUSE, and returns the descriptor. Writes to it are durable
 * only after fsync().
 *
 * This mounts a single-file FUSE file system on `dir`/image. The volume's server process answers
 * the FUSE requests. The mount is in a private namespace, and disappears when the calling process
 * exits. */
static int open_served_file(const char *dir, struct errmsg *why)
{
    const int fuse = ext4_mount_fuse_file(path_of("%s/image", dir).text, why);
    int rc;

    if (fuse < 0)
        return fuse;
    rc = mirror_control_tell(dir, MIRROR_ATTACH, fuse);
    /* If this descriptor stayed open, the kernel would not notice the death of the server, and
     * I/O would hang. */
    close(fuse);
    return rc < 0 ? errmsg_system(why, rc, NOT_SERVED) : open_image(dir, DEVICE_WRITE_BACK, why);
}

/* Opens the volume's disk image through FUSE, and returns a descriptor that can back a loop device.
 * An interrupted rewind leaves the file system inconsistent. Such a rewind is first undone, or
 * completed if it was started with --no-undo. */
static int open_whole_file(const char *dir, struct errmsg *why)
{
    const int file = open_served_file(dir, why);
    const int rc = file < 0 ? file : switch_back_if_interrupted(dir, file, why);

    return rc < 0 ? rc : open_image(dir, 0, why);
}

/* Ensures that data is durable after fsync() on the loop device. The method depends on the release
 * of the running FUSE server:
 *   - A current server makes each write durable before it replies. Flushes are unnecessary, and the
 *     result is 1.
 *   - An older server needs flushes, and counts them in the mtime of `file`. A test flush must
 *     raise that count. */
static int prove_flush(int file, int device, const char *name, struct errmsg *why)
{
    struct stat before, after;

    if (fstat(file, &before) < 0 || fsync(device) < 0 || fstat(file, &after) < 0)
        return errmsg_system(why, -errno, "cannot flush %s", name);
    if (after.st_atime == DEVICE_WRITES_THROUGH)
        return 1;
    if (after.st_mtime <= before.st_mtime)
        return errmsg_set(why, -EIO,
                          "the device %s ignores requests to flush data to disk, so writes could "
                          "be lost. Check whether a udev rule or script changes the device's "
                          "queue/write_cache setting in /sys, and remove that rule or script",
                          name);
    return 0;
}

static int attach_data(const char *target, const int namespaces[NAMESPACES])
{
    int trees[NAMESPACES], rc = 0;

    for (size_t i = 0; i < NAMESPACES; i++)
        if ((trees[i] =
                 mount_tree_copy(path_of("%s/" EXT4_DATA_DIR, target).text, MOUNT_TREE_SHARED)) < 0)
            return trees[i];
    for (size_t i = 0; i < NAMESPACES && rc == 0; i++)
        if (namespaces[i] >= 0)
            rc = setns(namespaces[i], CLONE_NEWNS) < 0
                     ? -errno
                     : mount_tree_attach(trees[i], open(target, O_PATH | O_CLOEXEC));
    return rc;
}

static int detach_data(const char *target, const int namespaces[NAMESPACES], struct errmsg *why)
{
    if (dir_is_mount_point(target))
        ext4_restore_flushes(ext4_device_of(target).text);
    for (size_t i = 0; i < NAMESPACES; i++) {
        if (namespaces[i] >= 0 && setns(namespaces[i], CLONE_NEWNS) < 0)
            return errmsg_system(why, -errno, "cannot unmount %s", target);
        while (namespaces[i] >= 0 && umount2(target, MNT_DETACH) == 0)
            /* Repeat, because propagation from the host may have stacked a second mount here. */
            continue;
    }
    return 0;
}

int mount_copy(const char *dir, const char *target, const char *namespace, bool syncs_writes,
               struct errmsg *why)
{
    int namespaces[NAMESPACES], file, device, rc = begin(dir, namespace, namespaces, why);
    struct last_mount last;
    struct path name;
    bool needs_flushes;

    if (rc == 0)
        rc = detach_data(target, namespaces, why);
    ext4_restore_free_devices();
    file = rc < 0 ? rc : open_whole_file(dir, why);
    device = file < 0 ? file : ext4_open_device(file, &name, why);
    rc = device < 0 ? device : prove_flush(file, device, name.text, why);
    if (rc < 0)
        return rc;
    needs_flushes = rc == 0;
    last = lineage_last_mount(device);
    rc = ext4_mount(name.text, target, why);
    if (rc < 0)
        return rc;
    lineage_continue(&last, device, target);
    rc = ext4_fill_device(device, name.text, target, why);
    if (rc == 0 && syncs_writes)
        rc = ext4_set_sync(target, syncs_writes, why);
    if (rc < 0)
        return rc;
    if (!needs_flushes)
        ext4_drop_flushes(name.text);
    rc = attach_data(target, namespaces);
    if (rc < 0)
        ext4_restore_flushes(name.text);
    return rc < 0 ? errmsg_system(why, rc, "cannot mount %s", target) : 0;
}

int remount_copy(const char *dir, const char *target, bool syncs_writes, struct errmsg *why)
{
    int namespaces[NAMESPACES], rc = begin(dir, "", namespaces, why);

    return rc < 0 ? rc : ext4_set_sync(target, syncs_writes, why);
}

int set_write_delay(const char *dir, const char *target, uint32_t delay_s, struct errmsg *why)
{
    int namespaces[NAMESPACES], rc = begin(dir, "", namespaces, why);

    return rc < 0 ? rc : ext4_set_write_delay(target, delay_s, why);
}

/* Runs e2fsck on the volume. The repairs are written through FUSE to the volume's server process,
 * which sends them to the mirror like any other writes. */
int check_copy(const char *dir, enum ext4_check how, struct errmsg *why)
{
    int namespaces[NAMESPACES], rc = begin(dir, "", namespaces, why);
    const int file = rc < 0 ? rc : open_whole_file(dir, why);
    struct path name;
    const int device = file < 0 ? file : ext4_open_device(file, &name, why);
    struct buf output;

    if (device < 0)
        return device;
    buf_init(&output, FSCK_LOG_LEN_MAX);
    rc = ext4_check(name.text, how, &output, why);
    /* Saving the log is optional: a full disk must not keep the volume from being mounted. */
    IGNORE(file_replace_in(dir, MIRROR_FSCK_LOG, buf_slice(&output), 0600, FILE_SYNCED));
    buf_deinit(&output);
    /* Check that the device still works, because e2fsck reports a dead device as a damaged file
     * system. */
    if (rc >= 0 && prove_flush(file, device, name.text, why) < 0)
        return -EIO;
    return rc;
}

/* Returns how many bytes a rewind may use to save the data that it overwrites.
 *
 * `room` is the free disk space minus a reserve. The result is the smaller of:
 *   - `room` plus the size of the existing rewind points, because old points are deleted when
 *     the disk runs low.
 *   - All space that is free now, including the reserve, because those points are not deleted
 *     yet. */
static uint64_t room_for_undo_point(const char *dir, uint64_t room)
{
    struct point_list all;
    struct statvfs fs;

    if (point_files_list(dir, &all) == 0)
        for (size_t i = 0; i < all.count; i++)
            room += all.items[i].len;
    free(all.items);
    return statvfs(dir, &fs) < 0 ? room : MIN(room, (uint64_t)fs.f_bavail * fs.f_frsize);
}

static bool is_whole(int image)
{
    uint8_t first[REWIND_MARKER_LEN];

    return pread(image, first, sizeof(first), 0) == sizeof(first) &&
           rewind_marker_undo_point(slice_of(first, sizeof(first))) == 0;
}

/* A thin image has given back the space of deleted files. A rewind that ran out of space for them would wait half
 * written. One that is half written already has to go on. */
static int check_room_for_holes(const char *dir, const struct past *counted, struct errmsg *why)
{
    const int image =
        thin_files_exist(dir) ? open(path_of("%s/image", dir).text, O_RDONLY | O_CLOEXEC) : -1;
    const uint64_t missing = image >= 0 && is_whole(image) ? past_missing_space(counted, image) : 0;
    struct statvfs fs;

    fd_close(image);
    if (statvfs(dir, &fs) < 0 ||
        missing <= (uint64_t)fs.f_bavail * fs.f_frsize + thin_files_measure(dir).margin)
        return 0;
    return errmsg_set(why, ERR_FULL,
                      "bringing the deleted files back takes %.0f MB, which its disk lacks; free "
                      "that much space on the volume's holder",
                      (double)missing / 1e6);
}

/* Does a dry run of the rewind, and stores the number of bytes to write in `out->written`. The file
 * sizes of the rewind points would give too low a number. Those files store no data for all-zero
 * sectors, but the rewind still has to write the zeros. The caller closes `out`, also after an error. */
static int count_writes(const char *dir, const struct switch_order *s, struct past *out,
                        struct errmsg *why)
{
    int rc = past_open(out, dir, &s->target, why);

    out->unused = s->unused;
    return rc < 0 ? rc : past_copy(out, -1, why);
}

/* Returns a bitmap of the sectors that ext4 was not using at the rewind's target time, or an empty
 * slice on failure. The bitmap is never freed.
 *
 * ext4's list of free sectors is reliable only after its journal has been replayed. This function
 * therefore mounts the past state of the volume first. */
static struct slice find_unused(const char *dir, const struct rewind_order *order)
{
    static uint8_t *bits;
    const uint64_t count = mirror_image_room(dir) / MIRROR_SECTOR_LEN;
    struct errmsg ignored;
    struct point_view view;
    int rc = point_view_open(&view, dir, order->target, order->room, &ignored);

    bits = calloc(count / 8 + 1, 1);
    if (rc == 0)
        rc = bits == NULL ? -ENOMEM : ext4_find_unused(dir, bits, count);
    return slice_of(bits, point_view_close(&view, rc, &ignored) < 0 ? 0 : count / 8);
}

/* Checks that there is room to save every sector that the rewind will overwrite, so that the rewind
 * can be undone. A rewind with --no-undo needs no such room, but a thin image needs room for the sectors.
 *
 * The rewind can skip a sector that was all zeros and unused by ext4 at the target time. To allow
 * that, this function may list the unused sectors in `s->unused`. Finding them is slow, so it is
 * done only if space is short or the rewind would write many zeros. */
static int plan_switch(const char *dir, const struct rewind_order *order, struct switch_order *s,
                       struct errmsg *why)
{
    const uint64_t room = order->has_no_undo ? UINT64_MAX : room_for_undo_point(dir, order->room);
    const uint64_t most = order->has_no_undo ? UINT64_MAX : MIN(order->budget, room);
    struct past counted;
    int rc = count_writes(dir, s, &counted, why);

    if (rc == 0 &&
        (counted.written > most || counted.zeros >= MAX(ZEROS_WORTH_A_MOUNT, counted.written / 4)))
        s->unused = find_unused(dir, order);
    if (s->unused.len > 0) {
        past_close(&counted);
        rc = count_writes(dir, s, &counted, why);
    }
    if (rc == 0)
        rc = check_room_for_holes(dir, &counted, why);
    past_close(&counted);
    if (rc < 0 || counted.written <= most)
        return rc;
    return errmsg_set(
        why, ERR_FULL,
        "making this rewind reversible takes %.0f MB, which is more space than it may use. "
        "Either %s, or rewind with --no-undo, which gives up the present data "
        "and all points after the target time",
        (double)counted.written / 1e6,
        counted.written > order->budget ? "raise the label " LABEL_VOLUME_REWIND_SPACE
                                          " above that size"
                                        : "free that much space on the volume's holder");
}

/* Restores the disk image to the rewind point `order->target`. The old data comes from the undo
 * log, which keeps the previous content of overwritten sectors. It is written through FUSE to the
 * volume's server process, which also sends it to the mirror.
 *
 * It is safe to run this again after a crash or a failover at any stage. An interrupted run may
 * have appended records to the undo log. They do not change the result, because a rewind uses only
 * each sector's first record after the target time. */
static int write_target(const char *dir, const struct rewind_order *order, struct errmsg *why)
{
    struct switch_order s = { .undo_point = order->has_no_undo ? order->target : order->undo_point,
                              .has_no_undo = order->has_no_undo };
    struct point newest = { 0 };
    int file, rc = point_files_find(dir, order->target, &s.target, &newest, why);

    /* Do nothing if this rewind has already finished. Managers that were restored from a backup may
     * request it again. Each rewind begins by saving a rewind point (`undo_point`), and no other is
     * saved until the rewind ends. A newer rewind point thus proves that the rewind has ended. */
    if (newest.since > order->undo_point)
        return 0;
    if (rc == 0 && newest.since != order->undo_point && !order->has_no_undo)
        rc = errmsg_set(why, ERR_NOT_FOUND,
                        "its holder has no point of the state before the rewind");
    /* Check that there is room to make the rewind undoable. Skip the check when undoing an
     * unfinished rewind, because that must work even if space is short. In that case the target
     * is the newest rewind point, which was saved just before the unfinished rewind began. */
    if (rc == 0 && (s.target.number != newest.number || order->has_no_undo))
        rc = plan_switch(dir, order, &s, why);
    file = rc < 0 ? rc : open_served_file(dir, why);
    return file < 0 ? file : switch_to_point(dir, file, &s, why);
}

int rewind_copy(const char *dir, const struct rewind_order *order, struct errmsg *why)
{
    int namespaces[NAMESPACES], rc = begin(dir, "", namespaces, why);
    const int image = open(path_of("%s/image", dir).text, O_RDONLY | O_CLOEXEC);

    if (rc == 0)
        rc = write_target(dir, order, why);
    /* A rewind with --no-undo cannot be reverted, so it must be finished. If it has left the
     * disk image half written, return -EIO, which causes a retry. */
    if (rc < 0 && order->has_no_undo && !is_whole(image))
        rc = -EIO;
    fd_close(image);
    return rc;
}

/* The volume is flushed explicitly, because unmounting flushes nothing while another namespace
 * still has the mount. */
static int flush_and_unmount(const char *dir, const char *target, const char *namespace,
                             int *out_flush_err, struct errmsg *why)
{
    int namespaces[NAMESPACES], rc = begin(dir, namespace, namespaces, why);
    int root = open(target, O_RDONLY | O_CLOEXEC);

    *out_flush_err = root < 0 || syncfs(root) < 0 || fsync(root) < 0 ? -errno : 0;
    fd_close(root);
    ext4_restore_free_devices();
    return rc < 0 ? rc : detach_data(target, namespaces, why);
}

/* Flushes and unmounts the volume. A failed flush is ignored, so that a volume whose device has
 * died can still be unmounted. The daemon handles a dead device as a crash. */
int unmount_copy(const char *dir, const char *target, const char *namespace, struct errmsg *why)
{
    int ignored;

    return flush_and_unmount(dir, target, namespace, &ignored, why);
}

int shut_down_copy(const char *dir, const char *target, const char *namespace, struct errmsg *why)
{
    int flush_err, rc = flush_and_unmount(dir, target, namespace, &flush_err, why);

    if (rc < 0 || flush_err == 0 || flush_err == -ENOENT)
        return rc;
    return errmsg_system(why, flush_err, "cannot flush %s", target);
}
